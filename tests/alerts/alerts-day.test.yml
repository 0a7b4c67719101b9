# promtool test rules tests/alerts/alerts-day.test.yml
#
# Alerts that wait for a day. Evaluating all rules every 15 s for so long would take most of the time of these tests.
rule_files: [../../configs/monitoring/alerts.yml]
evaluation_interval: 5m
tests:
  - name: an upgrade that takes longer than a day
    interval: 61s
    input_series:
      - { series: 'galelb_build_info{instance="a",version="1",revision="x"}', values: 1x1500 }
      - { series: 'galelb_build_info{instance="b",version="2",revision="y"}', values: 1x1500 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 1445m
        exp_samples:
          - { labels: '{alertname="GaleLbVersionsDiffer"}', value: 1 }
