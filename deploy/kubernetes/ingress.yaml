# Made from ../helm by "make manifests".
# The Ingress for players; its controller terminates TLS. For other load balancers and for
# client IP addresses, see docs/operations/proxies.md.
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: limpet-gateways
  namespace: limpet
  annotations:
    nginx.ingress.kubernetes.io/proxy-body-size: 32m
    nginx.ingress.kubernetes.io/proxy-read-timeout: "3600"
    nginx.ingress.kubernetes.io/proxy-send-timeout: "3600"
spec:
  ingressClassName: nginx
  tls:
    - hosts: ["game.example"]
      secretName: game-example-tls
  rules:
    - host: "game.example"
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service:
                name: limpet-gateways
                port: { name: players }
