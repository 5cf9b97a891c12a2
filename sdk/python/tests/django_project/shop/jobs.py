from site_jobs import app, paid

from shop.models import Order


@app.job(processes=1, on=[paid])
def label(job):
    return Order._meta.label
