{{- /* With a single replica, a disruption budget would prevent its machine from ever being drained. */ -}}
{{- if gt (int .Values.nodes) 1 -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "parley.name" . }}
  labels: {{- include "parley.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "parley.selector" . | nindent 6 }}
{{- end }}
