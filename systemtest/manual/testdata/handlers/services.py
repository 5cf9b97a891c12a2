class TooManyRequests(Exception):
    retry_after = 3600


def llm(prompt: str) -> str:
    if prompt == "too much":
        raise TooManyRequests
    return prompt.upper()


def model(texts: list[str]) -> list[list[float]]:
    return [[len(text), len(texts)] for text in texts]
