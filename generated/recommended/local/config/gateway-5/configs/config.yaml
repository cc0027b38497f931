# Lurus fills in the addresses of the two services. The gateway itself expands environment variables.
server:
  mode: production
  http:
    addr: ":${PORT}"
    # Longer than its proxies keep an idle connection.
    idle_timeout: 180s
proxy:
  request_timeout: 300s
provider:
  endpoint: "http://provider-3:18110"
billing:
  enabled: true
  endpoint: "http://billing-3:18120"
log:
  enabled: true
nats:
  url: "${NATS_URL}"
  subjects:
    billing_usage: billing.usage
    log_write: log.write
features:
  billing_check: true
  async_logging: true
