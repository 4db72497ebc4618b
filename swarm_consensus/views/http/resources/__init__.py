"""The operations of the API. The OpenAPI document has their names and docstrings."""
