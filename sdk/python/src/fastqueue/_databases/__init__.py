"""Works with Django and SQLAlchemy, which it imports only if the program uses them."""
