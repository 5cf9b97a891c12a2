from fastqueue import Worker

import shop

if __name__ == "__main__":
    worker = Worker(processes=3)  # only a child process is sure to end at its time limit
    worker.add(shop.orders, shop.fulfil)
    worker.add(shop.reminders, shop.remind)
    worker.add(shop.subscriptions, shop.renew)
    worker.add(shop.refunds, shop.refund)
    worker.add(shop.exports, shop.export, time_limit=5)
    worker.run()
