{{- if and .Values.nodes (.Values.serviceAccount).create -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "parley.serviceAccount" . | quote }}
  labels: {{- include "parley.labels" . | nindent 4 }}
  {{- with .Values.serviceAccount.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
# Parley never calls the Kubernetes API. EKS mounts a separate token for the role.
automountServiceAccountToken: false
{{- end }}
