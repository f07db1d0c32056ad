apiVersion: v2
name: routes
version: 2.0.0
