#include "actors/runtime/text/kubernetes_value.hpp"
#include "apps/troupectl/authors/revision_time.hpp"
#include "apps/troupectl/bounded_input.hpp"
#include "apps/troupectl/command_line/exit.hpp"
#include "apps/troupectl/etcdctl/commands.hpp"
#include "apps/troupectl/etcdctl/deleting.hpp"
#include "apps/troupectl/etcdctl/kv_requests.hpp"
#include "apps/troupectl/text/go_text.hpp"

#include <chrono>
#include <istream>
#include <iterator>
#include <ostream>
#include <thread>

namespace troupe::ctl {

namespace {

pb::RangeResponse get_in_chunks(client& from, const pb::RangeRequest& request) {
  return retry_expired_token([&] {
    const auto chunks = from.open(rpc_method::kv_range_stream, from.options().command_timeout);
    chunks->write(request);
    chunks->end_writing();
    pb::RangeResponse merged;
    for (pb::RangeStreamResponse chunk; chunks->read(chunk);)
      merged.MergeFrom(chunk.range_response());
    chunks->finish();
    return merged;
  });
}

void decode_values(context& it, pb::RangeResponse& response, bool show_secrets) {
  bool has_secret = false;
  for (auto& kv : *response.mutable_kvs()) {
    auto decoded = kubernetes::decode_value(kv.value(), show_secrets);
    has_secret = has_secret || decoded.secret;
    if (!decoded.json.empty())
      kv.set_value(std::move(decoded.json));
  }
  if (has_secret && !show_secrets)
    it.err << "The values of Secrets are hidden; --show-secrets prints them.\n";
}

} // namespace

const std::vector<flag> compaction_flags{
  {"physical", flag_kind::boolean, "false",
   "Wait until the old revisions are removed from storage"},
};

int put(context& it) {
  it.refuse_surplus(2, surplus_of_put);
  auto request = put_request(it.flags(), it.arguments, [&] {
    std::string value;
    bounded_input{it.in, it.flags().integer("max-request-bytes")}.read_until(value, EOF);
    return value;
  });
  it.try_display([](printer& to) { to.put({}); });
  auto response = it.client().call(request);
  it.display().put(response);
  return exit_success;
}

int get(context& it) {
  it.refuse_surplus(2, "get takes a key and the end of a range: get a c");
  auto request = get_request(it.flags(), it.arguments);
  const bool decode = !it.how.as_etcdctl() && it.flags().boolean("decode");
  const bool show_secrets = !it.how.as_etcdctl() && it.flags().boolean("show-secrets");
  require_usage(!show_secrets || decode, "--show-secrets requires --decode");
  auto response =
    it.flags().boolean("stream") ? get_in_chunks(it.client(), request) : it.client().call(request);
  require_usage(!it.flags().boolean("count-only") || it.flags().text("write-out") == "fields",
                "--count-only is only for `--write-out=fields`");
  bool values_only = it.flags().boolean("print-value-only");
  require_usage(!values_only || it.simple(), "print-value-only is only for `--write-out=simple`");
  if (decode)
    decode_values(it, response, show_secrets);
  (values_only ? it.display_values_only() : it.display()).get(response);
  return exit_success;
}

int del(context& it) {
  auto request = del_request(it.flags(), it.arguments);
  if (!it.how.as_etcdctl() && it.flags().boolean("dry-run"))
    return show_deletion(it, request);
  it.try_display([](printer& to) { to.del({}); });
  if (can_be_asked(it)) {
    ask_before_deleting(it, request);
  } else if (it.arguments.size() > 1 && !it.flags().boolean("range")) {
    it.err << "Warning: Keys between " << go::quote(it.arguments[0]) << " and "
           << go::quote(it.arguments[1])
           << " will be deleted. Please interrupt the command within next 2 seconds to cancel. You "
              "can provide `--range` flag to avoid the delay.\n"
           << std::flush;
    std::this_thread::sleep_for(std::chrono::seconds{2});
  }
  auto response = it.client().call(request);
  it.display().del(response);
  return exit_success;
}

int compaction(context& it) {
  require_usage(it.arguments.size() == 1, "compaction command needs 1 argument");
  auto revision = go::parse_int(it.arguments[0], 10);
  if (!it.how.as_etcdctl() && looks_like_time(it.arguments[0]))
    revision = {.value = revision_at(it, it.arguments[0])};
  if (!revision.problem.empty())
    throw command_failed(exit_error, it.how.as_etcdctl()
                                       ? revision.problem
                                       : "bad revision " + go::quote(it.arguments[0])
                                           + ", expecting a number: compaction 1000, or "
                                           + time_hint);
  pb::CompactionRequest request;
  request.set_revision(revision.value);
  request.set_physical(it.flags().boolean("physical"));
  it.client().call(request);
  it.out << "compacted revision " << revision.value << '\n';
  return exit_success;
}

} // namespace troupe::ctl
