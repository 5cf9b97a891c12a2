x-defaults: &defaults {max_attempts: 5, keep_finished: 1d}
queues:
  - {<<: *defaults, name: shop.orders}
  - {<<: *defaults, name: shop.labels}
  - {<<: *defaults, name: shop.reminders}
  - {<<: *defaults, name: shop.subscriptions}
  - {<<: *defaults, name: shop.invoices}
  - {<<: *defaults, name: shop.statistics, max_length: 1} # so that it is often full
  - {<<: *defaults, name: shop.boxes, max_attempts: 2, dead_letter_queue: shop.refunds}
  - {<<: *defaults, name: shop.refunds, max_attempts: 2, fresh_attempts: true}
  - {<<: *defaults, name: shop.index}
  - {<<: *defaults, name: shop.exports, fifo: true}
