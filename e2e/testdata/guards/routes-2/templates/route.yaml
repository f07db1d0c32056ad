apiVersion: example.com/v1
kind: Route
metadata: {name: api}
auth: token
