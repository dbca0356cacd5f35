"""Many clients log in at once with one password."""

from auth_case import AuthCase, main
from auth_client import LOGIN_FAILED, OK, jwt_flag, new_request, password_of
from etcd_api import Client
from relay_process import Relay

LOGIN = "Auth/Authenticate"


class Crowd(AuthCase):
    def check_crowd(self, *flags, relayed=False):
        root = self.single("--bcrypt-cost=12", *flags)
        root.call("Auth/UserAdd", name="alice", password=password_of("alice"))
        target = self.server
        if relayed:
            user = ["--user=root", f"--password={password_of('root')}"]
            target = self.enterContext(Relay(self.troupe, self.directory / "relay", [self.server], user))
        client = Client(target.address)
        self.addCleanup(client.close)
        request = new_request(LOGIN, name="alice", password=password_of("alice")).SerializeToString()
        calls = [client.begin(LOGIN, request, 120) for _ in range(4_000)]
        # The last ones would be refused first.
        for call in reversed(calls):
            self.assertEqual(call.code().name, OK, call.details())

        self.assertEqual(root.status(LOGIN, name="alice", password="wrong"), LOGIN_FAILED)
        root.call("Auth/UserChangePassword", name="alice", password="new")
        self.assertEqual(root.status(LOGIN, name="alice", password=password_of("alice")), LOGIN_FAILED)

    def test_all_get_a_simple_token(self):
        self.check_crowd()

    def test_all_get_a_jwt_through_a_relay(self):
        self.check_crowd(jwt_flag(self.directory), relayed=True)


if __name__ == "__main__":
    main()
