{{- if .Values.route }}
apiVersion: example.com/v1beta1
kind: Route
metadata: {name: api}
{{- end }}
