#include "apps/troupectl/browse/put_batch.hpp"
#include "apps/troupectl/command_line/exit.hpp"
#include "apps/troupectl/completion.hpp"
#include "apps/troupectl/dispatch.hpp"
#include "apps/troupectl/progress.hpp"
#include "apps/troupectl/text/json_line.hpp"
#include "apps/troupectl/text/printer.hpp"
#include "apps/troupectl/text/safe_text.hpp"
#include "apps/troupectl/text/size_text.hpp"
#include "apps/troupectl/transfer/range_difference.hpp"

#include <gmock/gmock.h>
#include <sstream>

// What troupectl has beyond etcdctl, by value.
namespace troupe::ctl {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::Not;

using namespace std::string_literals;

TEST(SafeText, EscapesWhatATerminalWouldObey) {
  EXPECT_EQ(safe_text("plain, é, 漢\nline\ttab"), "plain, é, 漢\nline\ttab");
  EXPECT_EQ(safe_text("\x1b[2J\r\x7f"), "\\x1b[2J\\r\\x7f");
  EXPECT_EQ(safe_text("\0"s), "\\x00");
  EXPECT_EQ(safe_text("\xc2\x9b"), "\\u009b");
  EXPECT_EQ(safe_text("a\xe2\x80\xae"
                      "b"),
            "a\\u202eb");
  EXPECT_EQ(safe_text("\xff\xc3("), "\\xff\\xc3(");
  EXPECT_EQ(safe_line("a\nb\t"), "a\\nb\\t");
}

/// What `get` prints for one pair.
std::string printed(const char* format, const std::string& key, const std::string& value,
                    print_options options) {
  pb::RangeResponse response;
  response.add_kvs()->set_key(key);
  response.mutable_kvs(0)->set_value(value);
  std::ostringstream out;
  make_printer(format, options, out, out)->get(response);
  return out.str();
}

TEST(SafeText, IsWhatTheSimpleFormatShowsOnATerminal) {
  EXPECT_EQ(printed("simple", "k\n", "\x1b\n1\n", {.safe = true}), "k\\n\n\\x1b\n1\n\n");
  EXPECT_EQ(printed("simple", "k\n", "\x1b\n1\n", {}), "k\n\n\x1b\n1\n\n");
}

/// What `print` writes to standard output and to standard error.
template <class Print>
std::pair<std::string, std::string> printed(const char* format, print_options options,
                                            Print print) {
  std::ostringstream out, err;
  print(*make_printer(format, options, out, err));
  return {out.str(), err.str()};
}

TEST(SafeText, IsWhatTablesAndRowsShowOnATerminal) {
  pb::MemberListResponse members;
  members.add_members()->set_name("\x1b[2J\n");
  auto list = [&](printer& to) { to.member_list(members); };
  for (const auto* format : {"simple", "table"}) {
    EXPECT_THAT(printed(format, {.safe = true}, list).first, HasSubstr("\\x1b[2J\\n")) << format;
    EXPECT_THAT(printed(format, {}, list).first, HasSubstr("\x1b[2J\n")) << format;
  }
  EXPECT_THAT(printed("json", {.hex = true, .safe = true}, list).first, Not(HasSubstr("\x1b")));
}

TEST(SafeText, IsWhatAnUnhealthyEndpointShowsOnATerminal) {
  std::vector<endpoint_health> all{{.endpoint = "a", .error = "\x1b[2J"}};
  auto health = [&](printer& to) { to.health(all); };
  EXPECT_THAT(printed("simple", {.safe_errors = true}, health).second, HasSubstr(": \\x1b[2J\n"));
  EXPECT_THAT(printed("simple", {.safe = true}, health).second, HasSubstr(": \x1b[2J\n"));
}

TEST(SafeText, IsWhatErrorsAreOnATerminal) {
  auto error = [](const char* program, bool is_terminal) {
    std::istringstream in;
    std::ostringstream out, err;
    run({program, {"\x1b[2J"}}, {in, out, err, is_terminal, is_terminal, is_terminal});
    return err.str();
  };
  EXPECT_THAT(error("troupectl", true), HasSubstr("\"\\x1b[2J\""));
  EXPECT_THAT(error("troupectl", false), HasSubstr("\x1b[2J"));
  EXPECT_THAT(error("etcdctl", true), HasSubstr("\x1b[2J"));
}

TEST(ReadableJson, HasTextAsTextAndMarksTheRest) {
  EXPECT_EQ(printed("json", "k", "<é>\n", {.bytes = bytes_form::readable}),
            "{\"kvs\":[{\"key\":\"k\",\"value\":\"<é>\\n\"}]}\n");
  EXPECT_EQ(printed("json", "\xff", "v", {.bytes = bytes_form::readable}),
            "{\"kvs\":[{\"key\":{\"base64\":\"/w==\"},\"value\":\"v\"}]}\n");
  EXPECT_EQ(printed("json", "k", "v", {}), "{\"kvs\":[{\"key\":\"aw==\",\"value\":\"dg==\"}]}\n");
}

TEST(ReadableJson, IsSafeOnATerminal) {
  EXPECT_EQ(readable_json("\x1b\xc2\x9bé"), R"("\u001b\u009b\u00e9")");
  EXPECT_EQ(readable_json("\xe2\x80\xae"), R"("\u202e")");
}

exported_key again(const exported_key& one, bool all_base64 = false) {
  return parse_json_line(json_line(one, all_base64));
}

TEST(JsonLine, KeepsEveryByte) {
  std::string all;
  for (int byte = 0; byte < 256; ++byte)
    all += static_cast<char>(byte);
  for (const auto& bytes : {all, all.substr(0, 128), "é漢\u2028\""s, "{\"base64\":\"\"}"s, "\0"s})
    for (bool all_base64 : {false, true}) {
      auto got = again({.key = bytes, .value = bytes}, all_base64);
      EXPECT_EQ(got.key, bytes);
      EXPECT_EQ(got.value, bytes);
    }
}

TEST(JsonLine, KeepsEmptyValues) {
  EXPECT_EQ(again({.key = "k", .value = ""}).value, "");
  EXPECT_EQ(again({.key = "k", .value = ""}, true).value, "");
}

TEST(JsonLine, KeepsLeasesAndRevisions) {
  exported_key one{"k", "v", -2, 60, 5, 7, 3};
  EXPECT_EQ(json_line(one, false), R"({"key":"k","value":"v","lease":"fffffffffffffffe","ttl":60,)"
                                   R"("create_revision":5,"mod_revision":7,"version":3})");
  auto got = again(one);
  EXPECT_EQ(got.lease, -2);
  EXPECT_EQ(got.ttl_seconds, 60);
  EXPECT_EQ(got.create_revision, 5);
  EXPECT_EQ(got.mod_revision, 7);
  EXPECT_EQ(got.version, 3);
  EXPECT_EQ(again({.key = "k"}).ttl_seconds, std::nullopt);
}

TEST(JsonLine, NeedsOnlyAKey) {
  auto got = parse_json_line(R"( {"key":"k"} )");
  EXPECT_EQ(got.key, "k");
  EXPECT_EQ(got.value, "");
  EXPECT_EQ(got.lease, 0);
}

TEST(JsonLine, SaysWhatIsWrong) {
  auto problem = [](std::string_view line) -> std::string {
    try {
      parse_json_line(line);
    } catch (const bad_line& error) {
      return error.what();
    }
    return "nothing";
  };
  EXPECT_EQ(problem(""), "not JSON");
  EXPECT_EQ(problem(R"({"key":"k"} x)"), "not JSON at byte 13");
  EXPECT_EQ(problem(R"({"key":"k","ttl":1e999})"), "a number is out of range");
  EXPECT_THAT(problem("{\"key\":\"\xff\"}"), HasSubstr("not UTF-8"));
  EXPECT_EQ(problem(R"({"KEY":"k"})"), R"(unknown field "KEY"; did you mean "key"?)");
  EXPECT_THAT(problem(R"({"key":"k","data":"v"})"), HasSubstr(R"(unknown field "data"; expected)"));
  EXPECT_EQ(problem("[]"), R"(not an object with a "key")");
  EXPECT_EQ(problem(R"({"value":"v"})"), R"(not an object with a "key")");
  EXPECT_EQ(problem(R"({"key":""})"), R"("key" is empty)");
  EXPECT_EQ(problem(R"({"key":7})"), R"("key" is neither a string nor {"base64":"..."})");
  EXPECT_EQ(problem(R"({"key":"k","value":{"base64":"?"}})"),
            R"("value" is not base64 with padding and without white space)");
  EXPECT_EQ(problem(R"({"key":"k","value":null})"),
            R"("value" is neither a string nor {"base64":"..."})");
  EXPECT_EQ(problem(R"({"key":"k","lease":"xyz"})"), R"("lease" is not an ID in hexadecimal)");
  EXPECT_EQ(problem(R"({"key":"k","lease":true})"), R"("lease" is not an ID in hexadecimal)");
  EXPECT_EQ(problem(R"({"key":"k","ttl":"60"})"), R"("ttl" is not an integer)");
}

pb::PutRequest put_of(const std::string& key, std::size_t value_bytes = 1) {
  pb::PutRequest put;
  put.set_key(key);
  put.set_value(std::string(value_bytes, 'v'));
  return put;
}

TEST(PutBatch, HasNoMorePutsThanAllowed) {
  put_batch batch(2, 1'000);
  batch.add(put_of("a"), 1);
  EXPECT_TRUE(batch.takes(put_of("b")));
  batch.add(put_of("b"), 3);
  EXPECT_FALSE(batch.takes(put_of("c")));
  EXPECT_EQ(batch.last_line(), 3);
  EXPECT_EQ(batch.request().success_size(), 2);
  EXPECT_EQ(batch.request().success(1).request_put().key(), "b");
  batch.clear();
  EXPECT_TRUE(batch.takes(put_of("c")));
  EXPECT_EQ(batch.size(), 0);
}

TEST(PutBatch, HasEachKeyOnce) {
  put_batch batch(10, 1'000);
  batch.add(put_of("a"), 1);
  EXPECT_FALSE(batch.takes(put_of("a")));
  batch.clear();
  EXPECT_TRUE(batch.takes(put_of("a")));
}

TEST(PutBatch, HasNoMoreBytesThanAllowedUnlessOnePutHas) {
  put_batch batch(10, 100);
  EXPECT_TRUE(batch.takes(put_of("large", 500)));
  batch.add(put_of("a", 60), 1);
  EXPECT_FALSE(batch.takes(put_of("b", 60)));
  EXPECT_TRUE(batch.takes(put_of("b", 10)));
}

struct pair_at {
  std::string key, value;
  std::int64_t mod_revision = 1;
  std::int64_t lease = 0;
};

/// `pairs` in pages of `size`.
page_source pages_of(std::vector<pair_at> pairs, std::size_t size) {
  return [pairs = std::move(pairs), size, at = std::size_t{0}](pb::RangeResponse& page) mutable {
    page.Clear();
    if (at >= pairs.size())
      return false;
    for (auto end = std::min(pairs.size(), at + size); at < end; ++at) {
      auto& kv = *page.add_kvs();
      kv.set_key(pairs[at].key);
      kv.set_value(pairs[at].value);
      kv.set_mod_revision(pairs[at].mod_revision);
      kv.set_lease(pairs[at].lease);
    }
    return true;
  };
}

std::vector<std::string> differences(const std::vector<pair_at>& before,
                                     const std::vector<pair_at>& after, std::size_t size) {
  std::vector<std::string> out;
  auto count = for_each_difference(
    pages_of(before, size), pages_of(after, size), [&](const key_difference& one) {
      out.push_back((one.before == nullptr ? "" : one.before->key() + "=" + one.before->value())
                    + ">"
                    + (one.after == nullptr ? "" : one.after->key() + "=" + one.after->value()));
    });
  EXPECT_EQ(count, static_cast<std::int64_t>(out.size()));
  return out;
}

TEST(RangeDifference, MergesPagesOfAnySize) {
  for (std::size_t size : {1, 2, 3, 100})
    EXPECT_THAT(
      differences({{"b", "1"}, {"c", "1"}, {"d", "1"}, {"f", "1"}},
                  {{"a", "1", 2}, {"c", "2", 2}, {"d", "1"}, {"e", "1", 2}, {"g", "1", 2}}, size),
      ElementsAre(">a=1", "b=1>", "c=1>c=2", ">e=1", "f=1>", ">g=1"))
      << size;
}

TEST(RangeDifference, OneSideMayBeEmpty) {
  EXPECT_THAT(differences({}, {}, 1), ElementsAre());
  EXPECT_THAT(differences({{"a", "1"}}, {}, 1), ElementsAre("a=1>"));
  EXPECT_THAT(differences({}, {{"a", "1"}}, 1), ElementsAre(">a=1"));
}

TEST(RangeDifference, IsInValueOrLeaseNotInHavingBeenPutAgain) {
  EXPECT_THAT(differences({{"a", "1", 1}}, {{"a", "1", 9}}, 1), ElementsAre());
  EXPECT_THAT(differences({{"a", "1", 1, 5}}, {{"a", "1", 9, 6}}, 1), ElementsAre("a=1>a=1"));
}

TEST(RangeDifference, OrdersKeysByBytes) {
  EXPECT_THAT(differences({{"a", "1"}, {"\xff", "1"}}, {{"b", "1"}}, 1),
              ElementsAre("a=1>", ">b=1", "\xff=1>"));
}

TEST(RangePages, BoundTheResponseSize) {
  EXPECT_EQ(bounded({}).max_receive_bytes, 129 << 20);
  EXPECT_EQ(bounded({.max_receive_bytes = 5}).max_receive_bytes, 5);
}

TEST(Progress, ShowsABarOnlyWithATotal) {
  EXPECT_EQ(progress_text(50, 100, "keys", 2),
            "[" + std::string(20, '=') + std::string(20, ' ') + "] 50 / 100 keys, 25 per second");
  EXPECT_EQ(progress_text(7, 0, "lines", 0), "7 lines");
  EXPECT_THAT(progress_text(9, 3, "keys", 1), HasSubstr("[" + std::string(40, '=') + "] 9 / 3"));
}

/// Runs where no server is needed.
struct outcome {
  int code;
  std::string out, err;
};

outcome call(const std::string& program, const std::vector<std::string>& arguments,
             const std::string& input = "", bool on_terminal = false) {
  std::istringstream in(input);
  std::ostringstream out, err;
  auto code = run({program, arguments}, {in, out, err, false, on_terminal, on_terminal});
  return {code, out.str(), err.str()};
}

/// The same where no server answers.
outcome call_nobody(const std::string& program, std::vector<std::string> arguments,
                    const std::string& input = "", bool on_terminal = false) {
  for (const auto* flag :
       {"--endpoints=127.0.0.1:1", "--command-timeout=50ms", "--dial-timeout=50ms"})
    arguments.emplace_back(flag);
  return call(program, arguments, input, on_terminal);
}

std::vector<command> added_commands() {
  std::vector<command> result;
  std::ranges::copy_if(commands(), std::back_inserter(result), &command::added);
  return result;
}

TEST(Added, IsUnknownToEtcdctl) {
  for (const auto& one : added_commands()) {
    auto path = std::string{one.path};
    EXPECT_THAT(call("etcdctl", {path}).err, HasSubstr("unknown command \"" + path + "\"")) << path;
    // The description distinguishes `backup list` from `member list`.
    const auto offer = "-a " + path.substr(path.rfind(' ') + 1) + " -d '"
                       + std::string{one.brief.substr(0, one.brief.find('\''))};
    EXPECT_THAT(completion_script("fish", "etcdctl"), Not(HasSubstr(offer)));
    EXPECT_THAT(completion_script("fish", "troupectl"), HasSubstr(offer));
    for (const auto* shell : {"bash", "zsh"})
      EXPECT_THAT(completion_script(shell, "troupectl"), HasSubstr(path)) << shell;
  }
  for (const auto* flag : {"--dry-run", "--yes", "-y", "-o=json", "--output=json", "--base64"})
    EXPECT_THAT(call("etcdctl", {"del", flag, "a"}).err, HasSubstr("unknown")) << flag;
  EXPECT_EQ(call("etcdctl", {"del", "--help"}).out.find("dry-run"), std::string::npos);
  EXPECT_THAT(call("etcdctl", {}).out, Not(HasSubstr("\n  history")));
  EXPECT_THAT(completion_script("bash", "etcdctl"), Not(HasSubstr("--base64")));
}

TEST(Added, MakesNoBeginningAmbiguousForEtcdctl) {
  EXPECT_EQ(resolve({"etcdctl", {"t"}}).found->path, "txn");
  EXPECT_THROW(resolve({"troupectl", {"t"}}), command_failed);
}

TEST(Added, IsToldByHelp) {
  auto help = call("troupectl", {});
  for (const auto& one : added_commands())
    EXPECT_THAT(help.out, HasSubstr("  " + std::string{one.path})) << one.path;
  EXPECT_THAT(help.out, HasSubstr("-o, --output"));
  EXPECT_THAT(call("troupectl", {"del", "--help"}).out, HasSubstr("--dry-run"));
}

TEST(Added, WritesSizesInTheUnitsOfTheConsole) {
  EXPECT_EQ(size_text(0), "0 B");
  EXPECT_EQ(size_text(1023), "1023 B");
  EXPECT_EQ(size_text(1024), "1 KiB");
  EXPECT_EQ(size_text(102'399), "100 KiB");
  EXPECT_EQ(size_text(4'000'000), "3.81 MiB");
  EXPECT_EQ(size_text(2ULL << 30), "2 GiB");
  EXPECT_EQ(size_text(1ULL << 50), "1024 TiB");
}

TEST(Added, SaysWhatWouldBeRight) {
  EXPECT_EQ(call("troupectl", {"history"}).err, "Error: history needs one argument: the key\n");
  EXPECT_EQ(call("troupectl", {"history", "a", "b"}).code, exit_bad_arguments);
  EXPECT_THAT(call("troupectl", {"diff"}).err, HasSubstr("REV1 [REV2]"));
  EXPECT_THAT(call("troupectl", {"diff", "x"}).err, HasSubstr("bad revision \"x\""));
  EXPECT_THAT(call("troupectl", {"diff", "0"}).err, HasSubstr("a positive integer"));
  EXPECT_THAT(call("troupectl", {"tree", "--depth=0"}).err,
              HasSubstr("--depth must be at least 1"));
  EXPECT_EQ(call("troupectl", {"ls", "a", "b"}).code, exit_bad_arguments);
  EXPECT_EQ(call("troupectl", {"ls", "-o", "table"}).code, exit_bad_feature);
  EXPECT_EQ(call("troupectl", {"export", "a", "b"}).code, exit_bad_arguments);
  EXPECT_THAT(call("troupectl", {"import", "/nowhere"}).err, HasSubstr("cannot read /nowhere"));
  EXPECT_THAT(call("troupectl", {"import", "--from-line=0"}).err, HasSubstr("at least 1"));
  EXPECT_THAT(call("troupectl", {"get", "a", "-o=json", "-w=json"}).err, HasSubstr("choose one"));
}

using words = std::vector<std::string>;

TEST(Mistakes, SurplusArgumentsAreRefusedWithTheRightForm) {
  auto no_flag = HasSubstr("unexpected argument \"x:1\"; set endpoints with --endpoints=");
  for (const words& line : {words{"endpoint", "health", "x:1"}, words{"endpoint", "status", "x:1"},
                            words{"endpoint", "hashkv", "x:1"}, words{"defrag", "x:1"}}) {
    auto got = call_nobody("troupectl", line);
    EXPECT_EQ(got.code, exit_bad_arguments) << line[0];
    EXPECT_THAT(got.err, no_flag) << line[0];
    EXPECT_THAT(call_nobody("etcdctl", line).err, Not(HasSubstr("unexpected argument"))) << line[0];
  }
  auto got = call_nobody("troupectl", {"put", "greeting", "good", "day"});
  EXPECT_EQ(got.code, exit_bad_arguments);
  EXPECT_THAT(got.err, HasSubstr("\"day\"; a value of several words needs quotes"));
  EXPECT_EQ(call_nobody("troupectl", {"get", "a", "b", "c"}).code, exit_bad_arguments);
  EXPECT_EQ(call_nobody("troupectl", {"watch", "a", "b", "c"}).code, exit_bad_arguments);
}

TEST(Mistakes, AreTroubleForDiff) {
  for (const words& line : {words{"diff"}, words{"diff", "x"}, words{"diff", "1", "--what"},
                            words{"diff", "1", "-w=table"}, words{"diff", "1", "--endpoints="},
                            words{"diff", "1", "--cacert=/nowhere"}})
    EXPECT_EQ(call("troupectl", line).code, 2) << line.back();
  auto got = call_nobody("troupectl", {"diff", "1"});
  EXPECT_EQ(got.code, 2);
  EXPECT_THAT(got.err, HasSubstr("No connection: "));
}

TEST(Mistakes, InTheNameOfASubcommandAreTold) {
  auto got = call("troupectl", {"lease", "revokee", "12", "--keys"});
  EXPECT_EQ(got.code, exit_error);
  EXPECT_EQ(got.out, "");
  EXPECT_EQ(got.err, "Error: unknown command \"revokee\" for \"troupectl lease\"\n"
                     "\nDid you mean this?\n\trevoke\n"
                     "\nThere are:\n\tgrant\n\tkeep-alive\n\tlist\n\trevoke\n\ttimetolive\n"
                     "\nRun 'troupectl lease --help' for usage.\n");
  EXPECT_EQ(call("troupectl", {"member"}).code, exit_success);
  EXPECT_EQ(call("etcdctl", {"member", "lst"}).code, exit_success);
}

TEST(Mistakes, InTheFormatAreFoundBeforeAnythingIsSent) {
  for (const words& line :
       {words{"lease", "grant", "60"}, words{"lease", "revoke", "1"},
        words{"lease", "keep-alive", "1"}, words{"put", "b", "v"}, words{"del", "b"}, words{"txn"},
        words{"lock", "l"}, words{"elect", "e", "me"}, words{"member", "remove", "1"},
        words{"member", "promote", "1"}, words{"member", "add", "m", "--peer-urls=http://a:1"},
        words{"member", "update", "1", "--peer-urls=http://a:1"}, words{"alarm", "disarm"},
        words{"move-leader", "1"}}) {
    auto tabled = line;
    tabled.emplace_back("--write-out=table");
    auto got = call_nobody("troupectl", tabled, "\n\n\n");
    EXPECT_EQ(got.code, exit_bad_feature) << line[0];
    EXPECT_THAT(got.err, HasSubstr("table not supported as output format of this command; nothing "
                                   "was sent"))
      << line[0];
  }
  EXPECT_THAT(call_nobody("etcdctl", {"put", "b", "v", "-w=table"}).err, HasSubstr("deadline"));
}

TEST(Mistakes, SendNoProtobufToATerminal) {
  auto got = call_nobody("troupectl", {"get", "a", "-w=protobuf"}, "", true);
  EXPECT_EQ(got.code, exit_bad_feature);
  EXPECT_THAT(got.err, HasSubstr("-w protobuf > file"));
  EXPECT_THAT(call_nobody("troupectl", {"get", "a", "-w=protobuf"}).err, HasSubstr("deadline"));
  EXPECT_THAT(call_nobody("etcdctl", {"get", "a", "-w=protobuf"}, "", true).err,
              HasSubstr("deadline"));
}

TEST(Mistakes, AreToldWithWhatIsExpected) {
  auto error = [](const words& line, const std::string& input = "") {
    return call_nobody("troupectl", line, input).err;
  };
  EXPECT_THAT(error({"txn"}, "\nput a b\n"), HasSubstr("an empty line ends each"));
  EXPECT_THAT(error({"txn"}, "value(k1) = x\n"), HasSubstr("value(\"greeting\") = \"hello\""));
  EXPECT_THAT(error({"txn"}, "\nset a b\n"), HasSubstr("expecting put, get or del"));
  EXPECT_THAT(error({"txn"}, "\nput a \"b c\n"), HasSubstr("a quote is not closed: \"b c\n"));
  EXPECT_THAT(error({"watch"}), HasSubstr("\nwatch --prefix /services/"));
  EXPECT_THAT(error({"get", "a", "--order=up"}),
              HasSubstr("bad value \"up\" for --order, expecting one of: ASCEND DESCEND"));
  EXPECT_THAT(error({"get", "a", "--order=descend"}), HasSubstr("deadline"));
  EXPECT_THAT(error({"lease", "grant", "10s"}),
              HasSubstr("bad TTL \"10s\", expecting whole seconds"));
  EXPECT_THAT(error({"compaction", "new"}), HasSubstr("bad revision \"new\", expecting a number"));
}

TEST(Mistakes, AreToldByEtcdctlInItsOwnWords) {
  auto error = [](const words& line, const std::string& input = "") {
    return call_nobody("etcdctl", line, input).err;
  };
  EXPECT_EQ(error({"txn"}, "\nput a b\n"), "Error: EOF\n");
  EXPECT_EQ(error({"txn"}, "mod\n"), "Error: malformed comparison: mod\n");
  EXPECT_EQ(error({"watch"}), "Error: bad number of arguments\n");
  EXPECT_EQ(error({"get", "a", "--order=up"}), "Error: bad sort order up\n");
  EXPECT_THAT(error({"lease", "grant", "10s"}), HasSubstr("strconv"));
}

} // namespace
} // namespace troupe::ctl
