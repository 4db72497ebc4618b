"""
The HTTP API `/v1/` for other systems (docs/http.md).

Each function in `resources/` is one operation. Its annotations validate the request (`api.py`) and
make the OpenAPI document (`openapi.py`). A server keeps no state that a caller depends on.
"""
