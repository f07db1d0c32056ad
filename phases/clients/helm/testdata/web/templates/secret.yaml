apiVersion: v1
kind: Secret
metadata: {name: {{ include "web.name" . }}}
stringData:
  user: {{ .Values.auth.user }}
  password: {{ .Values.auth.password | default (randAlphaNum 16) | quote }}
