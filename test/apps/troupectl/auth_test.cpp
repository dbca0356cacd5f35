#include "apps/troupectl/dispatch.hpp"
#include "apps/troupectl/globals.hpp"
#include "apps/troupectl/password.hpp"

#include <gmock/gmock.h>
#include <sstream>

namespace troupe::ctl {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::Not;
using words = std::vector<std::string>;

flag_values global_values(const words& arguments) {
  return parse_arguments(arguments, flags_of(nullptr)).flags;
}

std::vector<bool> uses_tls(const words& arguments) {
  std::vector<bool> result;
  for (const auto& each : connection_of(global_values(arguments)).addresses())
    result.push_back(each.tls);
  return result;
}

/// Returns the exit code, standard output and standard error.
std::string outcome_of(const words& arguments, const std::string& input = {}) {
  std::istringstream in{input};
  std::ostringstream out;
  const auto code = run({"troupectl", arguments}, {in, out, out});
  return std::to_string(code) + " " + out.str();
}

TEST(Addresses, HaveAGrpcTargetAndAServerName) {
  const auto parsed = [](const std::string& text) {
    const auto one = dial::parse_addresses(words{text}, false).at(0);
    return one.name() + " " + one.server_name();
  };
  EXPECT_EQ(parsed("h:1"), "h:1 h");
  EXPECT_EQ(parsed("https://h:1/"), "h:1 h");
  EXPECT_EQ(parsed("https://h"), "h h");
  EXPECT_EQ(parsed("http://[::1]:1"), "[::1]:1 ::1");
  EXPECT_EQ(parsed("https://[::1]"), "[::1] ::1");
  EXPECT_EQ(parsed("unix:///run/x"), "unix:/run/x x");
  EXPECT_EQ(parsed("unixs:run/x"), "unix:run/x x");
  EXPECT_EQ(parsed("unixs://localhost:1"), "unix:localhost:1 localhost");
}

TEST(Addresses, AnyTlsFlagAppliesToEndpointsWithoutAnExplicitScheme) {
  const std::string all = "--endpoints=a:1,unix:s,http://a:1,https://a:1,unixs:s";
  EXPECT_THAT(uses_tls({all}), ElementsAre(false, false, false, true, true));
  for (const auto* flag : {"--cacert=f", "--cert=f", "--key=f", "--insecure-transport=false",
                           "--insecure-skip-tls-verify"})
    EXPECT_THAT(uses_tls({all, flag}), ElementsAre(true, true, false, true, true)) << flag;
}

TEST(Addresses, EndpointsWithoutASchemeFollowTheFirst) {
  EXPECT_THAT(uses_tls({"--endpoints=https://a:1,b:1"}), ElementsAre(true, true));
  EXPECT_THAT(uses_tls({"--endpoints=http://a:1,b:1", "--cacert=f"}), ElementsAre(false, false));
}

TEST(Password, ComesFromTheFlagTheUserOrAPrompt) {
  const auto login_of = [](const std::string& user, const std::string& password) {
    const invocation how{"troupectl", {}};
    std::istringstream in{"typed word\r\nnext\n"};
    std::ostringstream out, err;
    context it{how, parse_arguments({}, {}), {in, out, err}};
    const auto session = session_of(it, user, password, "Password: ");
    EXPECT_EQ(out.str(), "");
    return err.str() + (session == nullptr ? "none" : session->user() + "|" + session->password());
  };
  EXPECT_EQ(login_of("a:b:c", ""), "a|b:c");
  EXPECT_EQ(login_of("a:b", "c"), "a:b|c");
  EXPECT_EQ(login_of("a", ""), "Password: \na|typed word");
  EXPECT_EQ(login_of("a:", ""), "none");
  EXPECT_EQ(login_of("", "c"), "none");
}

TEST(Password, IsMaskedInDebugOutputAndWarnings) {
  auto flags = global_values({"--user=root:hunter2"});
  std::ostringstream err;
  apply_environment(flags,
                    words{"ETCDCTL_PASSWORD=hunter2", "ETCDCTL_DEST_USER=a:hunter2",
                          "ETCDCTL_PASWORD=hunter2", "ETCDCTL_AUTH_JWT_TOKEN=hunter2"},
                    err);
  print_settings(flags, err);
  EXPECT_THAT(err.str(), HasSubstr("ETCDCTL_USER=root:***\n"));
  EXPECT_THAT(err.str(), HasSubstr("ETCDCTL_PASWORD=***"));
  EXPECT_THAT(err.str(), Not(HasSubstr("hunter2")));
}

TEST(Password, IsMaskedInFlagErrors) {
  for (const auto* typo : {"--pasword=hunter2", "-password=hunter2", "---user=root:hunter2"}) {
    const auto outcome = outcome_of({"get", "a", typo});
    EXPECT_THAT(outcome, testing::StartsWith("1 Error: "));
    EXPECT_THAT(outcome, Not(HasSubstr("hunter2")));
  }
}

TEST(AuthCommands, RefuseBadInputBeforeConnecting) {
  const std::string nowhere = "--endpoints=unix:/nonexistent";
  EXPECT_EQ(outcome_of({nowhere, "user", "add", "a"}, "\n"),
            "128 Password of a: \nError: cannot read a password from standard input: the first "
            "line is empty\n");
  EXPECT_THAT(outcome_of({nowhere, "user", "add", "a:"}), HasSubstr("empty password"));
  for (const auto& command :
       {words{nowhere, "user", "add", "a", "--interactive=false"},
        words{nowhere, "user", "passwd", "a", "--interactive=false"},
        words{nowhere, "--user=a", "get", "k"},
        words{nowhere, "make-mirror", "--dest-user=a", "unix:/nonexistent"}}) {
    for (const auto* input : {"", "\r\nsecret\n", "\xef\xbb\xbf\n"})
      EXPECT_THAT(outcome_of(command, input), HasSubstr("the first line is empty"));
    EXPECT_THAT(outcome_of(command, "\xff\xfes"), HasSubstr("UTF-16"));
  }
  EXPECT_THAT(outcome_of({nowhere, "user", "passwd", "a"}, "x\ny\n"),
              HasSubstr("given passwords are different"));
  EXPECT_THAT(outcome_of({nowhere, "role", "grant-permission", "r", "read", "a", "b", "c"}),
              HasSubstr("unexpected argument \"c\""));
  EXPECT_THAT(outcome_of({nowhere, "--user=a", "import"}, R"({"key":"a","value":"1"})"),
              testing::StartsWith("128 Error: cannot read both the keys and the password"));
  EXPECT_THAT(outcome_of({nowhere, "user", "add", "a", "-w", "table"}),
              testing::StartsWith("4 Error: table not supported"));
}

TEST(AuthPrinter, EscapesNamesAndKeysOnATerminal) {
  const std::string name = "a\x1b[2J\n";
  pb::AuthUserGetResponse user;
  user.add_roles(name);
  pb::AuthUserListResponse users;
  users.add_users(name);
  pb::AuthRoleListResponse roles;
  roles.add_roles(name);
  pb::AuthRoleGetResponse role;
  role.add_perm()->set_key(name);
  std::ostringstream out;
  const auto display = make_printer("simple", {.safe = true}, out, out);
  display->user(name, user);
  display->users(users);
  display->roles(roles);
  display->role(name, role);
  display->auth_change(name, user, {});
  const std::string line = "a\\x1b[2J\\n\n";
  EXPECT_EQ(out.str(), "User: " + line + "Roles: " + line + line + line + "Role " + line
                         + "KV Read:\n\t" + line + "KV Write:\n" + line);
}

} // namespace
} // namespace troupe::ctl
