from fastqueue import App

app = App("shop", max_attempts=1)
app.discover()
paid = app.topic("paid", int)
