route: true
