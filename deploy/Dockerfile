# Limpet's own image, with the sample games: docker build -f deploy/Dockerfile -t limpet .
# For your game, use its own Dockerfile or "limpet build --image"; see docs/guides/building.md.
FROM golang:1.27 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
# Another room host within this module.
ARG ROOMD=./cmd/roomd
RUN CGO_ENABLED=0 go build -trimpath -o /out/roomd $ROOMD \
 && CGO_ENABLED=0 go build -trimpath -o /out/gatewayd ./cmd/gatewayd \
 && CGO_ENABLED=0 go build -trimpath -o /out/limpet ./cmd/limpet
RUN mkdir -p /files/usr/share/doc/limpet && mkdir -m 1777 /files/tmp \
 && go run ./internal/program/ship/pack notices linux/$(go env GOARCH) ./cmd/gatewayd ./cmd/limpet $ROOMD > /files/usr/share/doc/limpet/NOTICES.txt

FROM scratch
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=build /usr/local/go/lib/time/zoneinfo.zip /usr/share/
COPY --from=build /files/ /
COPY --from=build /out/ /usr/local/bin/
ENV ZONEINFO=/usr/share/zoneinfo.zip
USER 65532:65532
ENTRYPOINT ["/usr/local/bin/limpet"]
