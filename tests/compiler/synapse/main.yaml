listeners:
  - type: http
    port: @HTTP@
    bind_addresses: ["@BIND@"]
    x_forwarded: true
    resources: [names: [client]]
  - type: metrics
    port: @METRICS@
    bind_addresses: ["@BIND@"]
  - type: http
    port: @MAIN_PORT@
    bind_addresses: ["@BIND@"]
    resources: [names: [replication]]
