worker_app: synapse.app.generic_worker
worker_name: @NAME@
worker_listeners:
  - type: http
    port: @HTTP@
    bind_addresses: ["@BIND@"]
    x_forwarded: true
    resources: [names: [client]]
  - type: metrics
    port: @METRICS@
    bind_addresses: ["@BIND@"]
