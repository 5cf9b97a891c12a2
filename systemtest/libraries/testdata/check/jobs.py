from fastqueue import App, Job

app = App("shop")


@app.job
def order(job: Job[str]) -> None:
    print(f"replayed {job.data}")
    job.wait_for("usual", None)
