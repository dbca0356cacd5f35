"""gRPC server reflection on a member and a relay, through a client that, like grpcurl, has no proto files.

usage: reflection_test.py TROUPE
"""

import pathlib
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "support"))
from deadlines import PATIENCE_SECONDS
from etcd_api import Client, EtcdApi
from google.protobuf import descriptor_pb2, descriptor_pool, empty_pb2, json_format, message_factory
from google.protobuf.unknown_fields import UnknownFieldSet
from relay_process import Relay
from server_process import Server

import grpc  # after etcd_api, which configures it

TROUPE = sys.argv.pop(1)
# Field numbers of gRPC's reflection.proto, independent of the server's copy.
HOST, FILE, SYMBOL, EXTENSION, EXTENSION_NUMBERS, LIST = 1, 3, 4, 5, 6, 7
ORIGINAL, FILES, NUMBERS, SERVICES, ERROR = 2, 4, 5, 6, 7
INVALID_ARGUMENT, NOT_FOUND = 3, 5


def encode(number, text=""):
    """One string field of less than 128 bytes."""
    return bytes([number << 3 | 2, len(text)]) + text.encode()


def values(message, number):
    return [field.data for field in UnknownFieldSet(empty_pb2.Empty.FromString(message))
            if field.field_number == number]


def nested(message, outer, inner):
    (part,) = values(message, outer)
    return values(part, inner)


class Reflection(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        directory = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="troupe-reflection-")))
        member = cls.enterClassContext(Server(TROUPE, directory / "member"))
        relay = cls.enterClassContext(Relay(TROUPE, directory / "relay", [member]))
        cls.member, cls.relay = Client(member.address), Client(relay.address)
        cls.addClassCleanup(cls.member.close)
        cls.addClassCleanup(cls.relay.close)

    def ask(self, *requests, client=None, version="v1"):
        """Sends all requests on one stream, and reads until the server ends it."""
        path = f"/grpc.reflection.{version}.ServerReflection/ServerReflectionInfo"
        return list((client or self.member).stream(path, iter(requests), timeout=PATIENCE_SECONDS))

    def discover(self, **where):
        """Returns the descriptors of all listed services."""
        (listed,) = self.ask(encode(LIST, "*"), **where)
        names = [values(service, 1)[0].decode() for service in nested(listed, SERVICES, 1)]
        pool = descriptor_pool.DescriptorPool()
        for response in self.ask(*(encode(SYMBOL, name) for name in names), **where):
            files = [descriptor_pb2.FileDescriptorProto.FromString(each) for each in nested(response, FILES, 1)]
            self.load(pool, {file.name: file for file in files}, files[0].name)
        return [pool.FindServiceByName(name) for name in names]

    def load(self, pool, files, name):
        for dependency in files[name].dependency:
            self.load(pool, files, dependency)
        pool.Add(files[name])

    def test_lists_describes_and_calls_without_proto_files(self):
        served = {method.full_name for method in EtcdApi().methods.values()}
        for client in self.member, self.relay:
            for version in "v1", "v1alpha":
                with self.subTest(relay=client is self.relay, version=version):
                    services = self.discover(client=client, version=version)
                    methods = {method.full_name: method for service in services for method in service.methods}
                    self.assertEqual(set(methods), served)
                    self.call(client, methods["etcdserverpb.KV.Put"], {"key": "YQ==", "value": "Yg=="})
                    found = self.call(client, methods["etcdserverpb.KV.Range"], {"key": "YQ=="})
                    self.assertEqual(found["kvs"][0]["value"], "Yg==")

    def call(self, client, method, fields):
        request = json_format.ParseDict(fields, message_factory.GetMessageClass(method.input_type)())
        answer = client.call(f"/{method.containing_service.full_name}/{method.name}", request.SerializeToString())
        self.assertTrue(answer.ok, answer)
        return json_format.MessageToDict(message_factory.GetMessageClass(method.output_type).FromString(answer.payload))

    def test_finds_methods_types_and_files(self):
        requests = [encode(SYMBOL, "etcdserverpb.KV.Put"), encode(SYMBOL, "mvccpb.Event.EventType"),
                    encode(FILE, "messages/proto/auth.proto")]
        files = [nested(response, FILES, 1)[0] for response in self.ask(*requests)]
        packages = [descriptor_pb2.FileDescriptorProto.FromString(file).package for file in files]
        self.assertEqual(packages, ["etcdserverpb", "mvccpb", "authpb"])

    def test_echoes_the_request(self):
        for unknown_fields in b"", encode(15, "x" * 100) * 10:
            request = encode(HOST, "h") + encode(EXTENSION_NUMBERS, "mvccpb.KeyValue") + unknown_fields
            (response,) = self.ask(request)
            self.assertEqual(values(response, HOST) + values(response, ORIGINAL), [b"h", request])
            self.assertEqual(nested(response, NUMBERS, 1), [b"mvccpb.KeyValue"])

    def test_internal_and_unknown_names_are_errors_that_keep_the_stream_open(self):
        unknown = [encode(FILE, "messages/proto/record.proto"), encode(SYMBOL, "troupe.record.QuotaAlarm"),
                   encode(SYMBOL), encode(EXTENSION), encode(EXTENSION_NUMBERS, "nothing")]
        codes = [nested(response, ERROR, 1)[0] for response in self.ask(b"", *unknown)]
        self.assertEqual(codes, [INVALID_ARGUMENT] + [NOT_FOUND] * len(unknown))

    def test_malformed_request_ends_the_stream(self):
        with self.assertRaises(grpc.RpcError) as raised:
            self.ask(b"\xff")
        self.assertEqual(raised.exception.code(), grpc.StatusCode.INTERNAL)


if __name__ == "__main__":
    unittest.main()
