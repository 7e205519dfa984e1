# Minimal values to copy and edit. ../kubernetes is the chart rendered with these values.
image: limpet
secret:
  existing: limpet
hosts:
  env:
    LIMPET_MAX_ROOMS: "20000"
gateways:
  trustedProxies: 192.0.2.0/24 # replace it with the network of the ingress controller's pods
ingress:
  host: game.example
  tlsSecret: game-example-tls
