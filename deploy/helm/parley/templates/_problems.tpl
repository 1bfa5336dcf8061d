{{/* Checks that need clearer error messages than values.schema.json can give. All problems are reported together. */}}
{{- define "parley.refuseProblems" -}}
{{- $problems := list -}}
{{- $nodes := int .Values.nodes -}}
{{- if not .Values.image.repository -}}
{{- $problems = append $problems "image.repository is empty: build the Dockerfile, push the image, and set its repository here" -}}
{{- end -}}
{{- if and $nodes (not .Values.keyFile.secret) -}}
{{- $problems = append $problems "keyFile.secret is empty: run parley key create parley.key, then kubectl create secret generic parley-key --from-file=parley.key" -}}
{{- end -}}
{{- if eq $nodes 2 -}}
{{- $problems = append $problems "nodes is 2, which cannot survive the failure of either node: use 1, or 3 or more" -}}
{{- end -}}
{{- if and .Release.IsInstall (gt $nodes 1) (gt (int .Values.seedNodes) $nodes) -}}
{{- $problems = append $problems "seedNodes is greater than nodes, so the cluster would never form: lower seedNodes" -}}
{{- end -}}
{{- with include "parley.surplusPods" . -}}
{{- $problems = append $problems (printf "nodes is %d, which would stop pods that are still cluster members (%s): run parley node remove for each of them first" $nodes .) -}}
{{- end -}}
{{- if and (gt $nodes 1) (include "parley.runsStandalone" .) -}}
{{- $problems = append $problems (printf "nodes is %d, but this release runs a standalone server, which new pods cannot join: first upgrade with nodes=1 and maintenance=true, and run parley migrate; see docs/install/kubernetes.md#grow-from-one-node-to-three" $nodes) -}}
{{- end -}}
{{- if and (gt $nodes 1) (not .Values.postgres.secret) -}}
{{- $problems = append $problems "postgres.secret is empty, but a cluster requires a shared PostgreSQL database for accounts" -}}
{{- end -}}
{{- if and $nodes .Release.IsUpgrade -}}
{{- range dig "spec" "volumeClaimTemplates" list (lookup "apps/v1" "StatefulSet" .Release.Namespace (include "parley.name" .)) -}}
{{- $size := .spec.resources.requests.storage -}}
{{- if ne (include "parley.bytes" $size) (include "parley.bytes" $.Values.storage.size) -}}
{{- $problems = append $problems (printf "storage.size is %s, but the StatefulSet has %s, which Kubernetes cannot change: set it back, or see docs/install/kubernetes.md#grow-the-volumes" $.Values.storage.size $size) -}}
{{- end -}}
{{- $class := default "" .spec.storageClassName -}}
{{- if ne $class (default "" $.Values.storage.className) -}}
{{- $problems = append $problems (printf "storage.className has changed, but volumes keep their class: set it back to %q" $class) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- if and (.Values.serviceAccount).annotations (not .Values.serviceAccount.create) -}}
{{- $problems = append $problems "serviceAccount.annotations has no effect: set serviceAccount.create, or annotate your own account" -}}
{{- end -}}
{{- if and .Values.ingress.enabled (not .Values.ingress.host) -}}
{{- $problems = append $problems "ingress.host is empty: set it to the host name that users open" -}}
{{- end -}}
{{- if and (ne .Values.service.type "ClusterIP") (not .Values.ingress.enabled) (not .Values.publicUrl) -}}
{{- $problems = append $problems "publicUrl is empty: set it to the URL where users reach the Service" -}}
{{- end -}}
{{- if and .Values.grpc.mutualTls (not .Values.grpc.tlsSecret) -}}
{{- $problems = append $problems "grpc.tlsSecret is empty: set it to use grpc.mutualTls" -}}
{{- end -}}
{{- $hasTopology := has .Values.topology (list "zone" "region") -}}
{{- /* A release that grows to a cluster runs one pod in maintenance mode, with the cluster's other values. */ -}}
{{- if and $hasTopology (eq $nodes 1) (not .Values.maintenance) -}}
{{- $problems = append $problems (printf "topology is %s, but a single node cannot be spread: use 3 or more nodes" .Values.topology) -}}
{{- end -}}
{{- if and $hasTopology (gt $nodes 3) (semverCompare "<1.35.0-0" .Capabilities.KubeVersion.Version) -}}
{{- $problems = append $problems "topology is set, but pods cannot read their location before Kubernetes 1.35, so two replicas could share one: use 3 nodes, or upgrade Kubernetes" -}}
{{- end -}}
{{- if and (eq $nodes 0) (not (and (include "parley.hasEdges" .) .Values.edge.upstreams)) -}}
{{- $problems = append $problems "nodes is 0, which runs only edges: set edge.replicas and edge.upstreams" -}}
{{- end -}}
{{- if include "parley.hasEdges" . -}}
{{- $edge := .Values.edge -}}
{{- if not $edge.token.secret -}}
{{- $problems = append $problems "edge.token.secret is empty: install without edges, run parley token create --name edge --scope edge in a pod, and store the token in a Secret" -}}
{{- end -}}
{{- if and $edge.mutualTls (not $edge.tlsSecret) -}}
{{- $problems = append $problems "edge.tlsSecret is empty: set it to use edge.mutualTls" -}}
{{- end -}}
{{- if and $edge.tlsSecret (contains "grpc://" (include "parley.edgeUpstreams" .)) -}}
{{- $problems = append $problems "edge.tlsSecret is set, but the nodes' gRPC port is unencrypted: set grpc.tlsSecret, or use grpcs:// in edge.upstreams" -}}
{{- end -}}
{{- if and .Values.grpc.tlsSecret (not $edge.upstreams) (not $edge.tlsSecret) -}}
{{- $problems = append $problems "edge.tlsSecret is empty, but no public CA can sign the pods' names: set it to a Secret with the ca.crt of grpc.tlsSecret" -}}
{{- end -}}
{{- if and .Values.grpc.mutualTls (not $edge.upstreams) (not $edge.mutualTls) -}}
{{- $problems = append $problems "edge.mutualTls is false, but the nodes require client certificates: set it and edge.tlsSecret" -}}
{{- end -}}
{{- end -}}
{{- $own := dict
  "PARLEY_PUBLIC_URL" "use publicUrl" "PARLEY_TRUSTED_PROXIES" "use trustedProxies"
  "PARLEY_POSTGRES_URL" "use postgres.secret" "PARLEY_KEY_FILE" "use keyFile.secret"
  "PARLEY_DRAIN_DEADLINE_MS" "use stop.deadlineSeconds" "PARLEY_GRPC_HOST" "use grpc.enabled"
  "PARLEY_CLUSTER_NODES" "use nodes" "PARLEY_NODE_ID" "use nodes" "PARLEY_HTTP_PORT" "use service.port"
  "PARLEY_HOST" "remove it" "PARLEY_WS_PORT" "remove it" "PARLEY_GRPC_PORT" "remove it"
  "PARLEY_DATA_DIR" "remove it" "PARLEY_NODE_ADDRESS" "remove it" "PARLEY_NODE_HOST" "use spread" -}}
{{- $ownOfEdges := merge (dict "PARLEY_ROLES" "remove it" "PARLEY_EDGE_UPSTREAMS" "use edge.upstreams" "PARLEY_EDGE_TOKEN" "use edge.token") $own -}}
{{- range $name, $_ := (.Values.edge).settings -}}
{{- if hasKey $ownOfEdges $name -}}
{{- $problems = append $problems (printf "edge.settings.%s is set by the chart: %s" $name (get $ownOfEdges $name)) -}}
{{- end -}}
{{- end -}}
{{- if $hasTopology }}{{ $_ := set $own "PARLEY_ZONE" "use topology" }}{{ end -}}
{{- if eq (toString .Values.topology) "region" }}{{ $_ := set $own "PARLEY_REGION" "use topology" }}{{ end -}}
{{- range $name, $_ := .Values.settings -}}
{{- if hasKey $own $name -}}
{{- $problems = append $problems (printf "settings.%s is set by the chart: %s" $name (get $own $name)) -}}
{{- end -}}
{{- end -}}
{{- if $problems -}}
{{- fail (printf "the values are not valid:\n- %s" (join "\n- " $problems)) -}}
{{- end -}}
{{- end -}}

{{/*
Lists the running pods that `nodes` would stop. Kubernetes stops them all at once, which can leave shards without a majority.
A removed node never passes its startup probe. Readiness is not sufficient, because a draining node is not ready either.
`lookup` finds nothing in `helm template`.
*/}}
{{- define "parley.surplusPods" -}}
{{- $name := include "parley.name" . -}}
{{- $started := list -}}
{{- if .Release.IsUpgrade -}}
{{- $replicas := dig "spec" "replicas" 0 (lookup "apps/v1" "StatefulSet" .Release.Namespace $name) -}}
{{- range $node := untilStep (int (add1 .Values.nodes)) (int (add1 $replicas)) 1 -}}
{{- $pod := printf "%s-%d" $name $node -}}
{{- range dig "status" "containerStatuses" list (lookup "v1" "Pod" $.Release.Namespace $pod) -}}
{{- if and (eq .name "parley") .started (not $.Values.maintenance) }}{{ $started = append $started $pod }}{{ end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- join ", " $started -}}
{{- end -}}

{{/* Not empty if the installed pods run the server without a node list. The replica count proves nothing after `kubectl scale`. */}}
{{- define "parley.runsStandalone" -}}
{{- if .Release.IsUpgrade -}}
{{- range dig "spec" "template" "spec" "containers" list (lookup "apps/v1" "StatefulSet" .Release.Namespace (include "parley.name" .)) -}}
{{- if and (eq .name "parley") (has "start" .command) (not (contains "PARLEY_CLUSTER_NODES" (toJson .env))) }}true{{ end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* Converts a quantity to bytes, because Kubernetes stores 1.5Gi as 1536Mi. */}}
{{- define "parley.bytes" -}}
{{- $units := dict "" 1 "m" 0.001 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 -}}
{{- mulf (regexFind "^[0-9.]+" .) (get $units (regexFind "[A-Za-z]*$" .)) | int64 -}}
{{- end -}}

{{/* Restores a setting's original text, because YAML parses `on` as true and Helm renders 3600000 as 3.6e+06. */}}
{{- define "parley.settingText" -}}
{{- if kindIs "bool" . }}{{ ternary "on" "off" . }}{{ else if kindIs "float64" . }}{{ int64 . }}{{ else }}{{ . }}{{ end -}}
{{- end -}}
