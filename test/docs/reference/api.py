"""api.md, from the server's RPC table and the protobuf schemas."""

import itertools
import re
import subprocess
import tempfile
from collections.abc import Iterator
from typing import Any, NamedTuple

from google.protobuf.descriptor_pb2 import FieldDescriptorProto, FileDescriptorSet

from .markdown import code, link, prose, table
from .sources import ROOT, source

INTRODUCTION = """\
The RPCs of the client port. An RPC with a JSON route also takes its request as the body of a `POST`; the route works
under `/v3beta/` and `/v3alpha/` too. [Errors](errors.md) lists the failures, [Clients](../develop/clients.md) has
examples, and [Differences](differences.md) says where Troupe departs from etcd."""
ORIGINS = {"troupepb": "Troupe", "grpc": "gRPC", "etcdserverpb": "etcd", "v3lockpb": "etcd", "v3electionpb": "etcd"}
STREAMS = {"unary": "Unary", "server_stream": "Server stream", "bidi_stream": "Bidirectional stream"}
# The numbers of the fields of descriptor.proto that hold named elements. They make up the path of a comment.
CHILDREN = {
    "FileDescriptorProto": (4, 5, 6),
    "DescriptorProto": (2, 3, 4),
    "EnumDescriptorProto": (2,),
    "ServiceDescriptorProto": (2,),
}
SYNTAX_PATH = (12,)


class Element(NamedTuple):
    descriptor: Any
    comment: str


def served_name(name: str) -> str:
    """The server renames the package of reflection.proto."""
    return name.removeprefix(".").replace("troupe.reflection", "grpc.reflection.v1")


def elements(parent: Any, name: str, path: tuple[int, ...],
             comments: dict[tuple[int, ...], str]) -> Iterator[tuple[str, Element]]:
    for number in CHILDREN.get(parent.DESCRIPTOR.name, ()):
        for index, child in enumerate(getattr(parent, parent.DESCRIPTOR.fields_by_number[number].name)):
            child_name, child_path = f"{name}.{child.name}", (*path, number, index)
            yield child_name, Element(child, comments.get(child_path, ""))
            yield from elements(child, child_name, child_path, comments)


def read_schemas() -> dict[str, Element]:
    """Every file by its path, and every service, method, type and field by its full name."""
    files = sorted(str(path.relative_to(ROOT)) for path in ROOT.glob("messages/proto/*.proto"))
    with tempfile.NamedTemporaryFile() as output:
        subprocess.run(["protoc", "-I.", "--include_source_info", f"-o{output.name}", *files], cwd=ROOT, check=True)
        descriptors = FileDescriptorSet.FromString(output.read())
    result = {}
    for file in descriptors.file:
        comments = {tuple(each.path): prose(f"{each.leading_comments} {each.trailing_comments}")
                    for each in file.source_code_info.location}
        result[file.name] = Element(file, comments[SYNTAX_PATH])
        result.update(elements(file, served_name(file.package), (), comments))
    return result


class Types:
    """Links to messages and enums, and describes those that were linked."""

    def __init__(self, schemas: dict[str, Element]) -> None:
        self.schemas = schemas
        self.sections: dict[str, list[str]] = {}

    def link(self, type_name: str) -> str:
        name = served_name(type_name)
        descriptor, comment = self.schemas[name]
        if name not in self.sections:
            self.sections[name] = []  # A type can contain itself.
            self.sections[name] = [f"### {name}", comment, self.members(name, descriptor) or "No fields."]
        return link(descriptor.name, name)

    def members(self, name: str, descriptor: Any) -> str:
        def comment(member: Any) -> str:
            return self.schemas[f"{name}.{member.name}"].comment

        if descriptor.DESCRIPTOR.name == "EnumDescriptorProto":
            return table(["value", "number", "meaning"],
                         ([code(each.name), str(each.number), comment(each)] for each in descriptor.value))
        return table(["field", "number", "type", "meaning"],
                     ([code(each.name), str(each.number), self.type_of(each, descriptor), comment(each)]
                      for each in descriptor.field))

    def type_of(self, field: Any, message: Any) -> str:
        scalar = FieldDescriptorProto.Type.Name(field.type).removeprefix("TYPE_").lower()
        text = self.link(field.type_name) if field.type_name else scalar
        if field.proto3_optional:
            return f"optional {text}"
        if field.HasField("oneof_index"):
            return f"{text}, in oneof `{message.oneof_decl[field.oneof_index].name}`"
        return f"repeated {text}" if field.label == field.LABEL_REPEATED else text


def page() -> Iterator[str]:
    schemas = read_schemas()
    types = Types(schemas)
    # The methods of the package `troupe` are internal.
    rows = re.findall(r'\{\w+,\s*"(?!troupe\.)([\w.]+)",\s*"(\w+)",\s*(\w+),\s*\{([^}]*)\}',
                      source("messages", "rpc_table.cpp"))
    services = {service: [row[1:] for row in group] for service, group in itertools.groupby(rows, lambda row: row[0])}
    yield from ["# API", INTRODUCTION]
    yield table(["service", "defined by", "RPCs"], (
        [code(service), ORIGINS[service.partition(".")[0]],
         ", ".join(link(code(name), f"{service}/{name}") for name, _, _ in methods)]
        for service, methods in services.items()))
    yield from ["## Conventions", schemas["messages/proto/rpc.proto"].comment]
    for service, methods in services.items():
        # Both versions of reflection have the same messages.
        schema_name = service.replace(".v1alpha.", ".v1.")
        yield from [f"## {service}", schemas[schema_name].comment]
        for name, streams, routes in methods:
            method, comment = schemas[f"{schema_name}.{name}"]
            paths = ", ".join(code(f"/v3/{route}") for route in re.findall(r'"(.*?)"', routes))
            yield from [f"### {service}/{name}", comment]
            yield (f"{STREAMS[streams]}: {types.link(method.input_type)} → {types.link(method.output_type)}. "
                   f"JSON: {paths or 'none'}.")
    yield "## Messages and enums"
    for name in sorted(types.sections):
        yield from types.sections[name]
