# Made from ../helm by "make manifests".
# Hosts and gateways may reach each other on any port, because isolated kinds use their own
# ports. Other sources reach only the player port and the token-protected operations ports.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: limpet
  namespace: limpet
spec:
  podSelector: &cluster
    matchExpressions: [{ key: app, operator: In, values: [limpet-hosts, limpet-gateways] }]
  policyTypes: [Ingress]
  ingress:
    - from: [{ podSelector: *cluster }]
    - ports: [{ port: ops }]
    - ports: [{ port: players }]
