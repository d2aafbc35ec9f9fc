"""The search of a user's hosted service, which puts a fault at each request."""
