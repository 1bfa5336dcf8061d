"""Validates requests against the OpenAPI document, allowing for the lenient forms that the server has always accepted."""

import json
import re
from functools import cache
from urllib.parse import parse_qs, unquote, urlsplit

import jsonschema_rs

from fixture import call

DOCUMENT = call("GET /v1/openapi.json")
SCHEMAS = DOCUMENT["components"]["schemas"]
EMPTY = {"string": "", "integer": 0, "array": []}


def get_spec(operation):
    return DOCUMENT["paths"][operation.path][operation.method.lower()]


def get_schema(operation, location):
    """Returns an object schema for the body, or for the parameters in the path, query or header."""
    spec = get_spec(operation)
    if location == "body":
        return spec.get("requestBody", {}).get("content", {}).get("application/json", {}).get("schema", {})
    parameters = [parameter for parameter in spec["parameters"] if parameter["in"] == location]
    return {
        "properties": {parameter["name"]: parameter["schema"] for parameter in parameters},
        "required": [parameter["name"] for parameter in parameters if parameter.get("required")],
    }


def resolve(schema):
    schema = schema.get("anyOf", [schema])[0]
    return SCHEMAS[schema["$ref"].split("/")[-1]] if "$ref" in schema else schema


@cache
def compile_schema(text):
    components = {"components": DOCUMENT["components"]} if "$ref" in text else {}
    return jsonschema_rs.Draft202012Validator({**json.loads(text), **components})


def is_valid(value, schema):
    try:
        return compile_schema(json.dumps(schema)).is_valid(value)
    except ValueError:  # The value is not JSON.
        return False


def canonicalize(value, schema):
    """Applies the conversions that the document's description lists."""
    schema = resolve(schema)
    kind = schema.get("type")
    if kind == "array" and value is not None and not isinstance(value, dict):
        return [canonicalize(item, schema["items"]) for item in (value if isinstance(value, list) else [value])]
    if kind == "integer" and isinstance(value, str) and re.fullmatch(r"(-?[0-9]+)?", value):
        return int(value or 0)
    if "contentEncoding" in schema and isinstance(value, str):
        return re.sub(r"==?$", "", value)
    if kind == "boolean" and value in ("true", "false"):
        return value == "true"
    if not isinstance(value, dict) or "properties" not in schema:
        return value
    fields = {}
    for name, item in value.items():
        field = resolve(schema["properties"].get(name, {}))
        item = canonicalize(item, field)
        if not field or item is False or item not in (None, EMPTY.get(str(field.get("type")))):
            fields[name] = item
    return fields


def is_lenient_form(case, request):
    """Returns True if the request, as it was sent, is valid in its canonical form."""
    url = urlsplit(request.url)
    path = re.fullmatch(re.sub(r"\{(\w+)\}", r"(?P<\1>[^/]*)", case.path), url.path)
    query = parse_qs(url.query, keep_blank_values=True)
    parts = {
        "path": {name: unquote(value) for name, value in path.groupdict().items()} if path else {},
        "query": {name: values[0] if len(values) == 1 else values for name, values in query.items()},
        "header": {name: value.strip() for name, value in request.headers.items()},
    }
    if case.media_type in (None, "application/json"):
        parts["body"] = json.loads(request.body or "{}")
    schemas = {location: get_schema(case.operation, location) for location in parts}
    return all(is_valid(canonicalize(parts[location], schema), schema) for location, schema in schemas.items())
