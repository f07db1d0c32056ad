apiVersion: v1
kind: ConfigMap
metadata: {name: {{ .Release.Name }}-cache}
data: {size: "{{ .Values.size }}", zone: "{{ .Values.global.zone }}"}
