# The team's own alerts, in addition to those of the components. `cargo xtask check` verifies each series, job and label
# against what the cluster scrapes.
groups:
  - name: team
    rules:
      - alert: ServiceHalfDown
        # A single failed instance already has an alert; users notice when half are down.
        expr: avg by (job) (up{job=~"gateway|provider|billing"}) <= 0.5
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "half of {{ $labels.job }} or more is down"
          description: "The other instances take all of its requests. Look first at what they share: HAProxy, Redis, NATS."
          runbook_url: "book/hosts/components/{{ $labels.job }}.md#instance-lost"
