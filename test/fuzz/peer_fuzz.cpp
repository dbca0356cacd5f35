// Fuzzes the decoders of peer messages. An input is the payload of a message. It is also read as
// each of the records that messages carry as bytes.

#include "actors/peer/raft_codec.hpp"
#include "messages/ensure.hpp"
#include "messages/rejoin.hpp"
#include "messages/stamp.hpp"
#include "messages/type_ids.hpp"
#include "test/fuzz/encoded_seeds.hpp"

#include <caf/all.hpp>
#include <cstdint>
#include <google/protobuf/stubs/logging.h>

namespace {

using namespace troupe;

std::string serialized(auto&&... values) {
  std::vector<char> bytes;
  ensure(!caf::binary_serializer{nullptr, bytes}(values...), "a message can be serialized");
  return {bytes.begin(), bytes.end()};
}

template <class Message>
std::string prefix_of() {
  return serialized(std::uint8_t{0}, std::uint16_t{0},
                    std::string{"@<>+"} + caf::type_name<Message>::value);
}

/// Calls `action` with a sample of each message.
void for_each_message(const auto& action) {
  const entry one{{{2}, {7}}, entry_kind::command, {{3}, {4}, 6}, blob{"payload"}};
  const forward_propose proposals{{1}, {2}, {{3, entry_kind::command, blob{"payload"}}}};
  [&](auto... messages) {
    (action(messages), ...);
  }(append{{2}, {1}, {{1}, {5}}, {one, one}, {4}, 9, {3}}, append_reply{}, proposals,
    forward_propose_v2{{4}, proposals}, forward_read{}, forward_read_reply{}, forward_refused{},
    request_vote{}, request_vote_reply{}, timeout_now{}, lead_promise{}, hello_v1{},
    hello_refused_v1{}, description_v1{}, forward_lease{}, forward_lease_reply{}, state_mark_v1{},
    state_wanted_v1{}, features_v1{}, status_request_v1{}, status_report_v1{}, status_details_v1{},
    lag_report_v1{}, apply_progress_v1{}, rejoin_request_v1{}, rejoin_status_v1{}, stop_notice_v1{},
    link_probe_v1{}, torn_tail_v1{});
}

/// What CAF decodes encodes to the same message again, and `raft_codec` agrees with CAF.
template <class Message>
void check_message(std::string_view payload) {
  static const auto prefix = prefix_of<Message>();
  if (!payload.starts_with(prefix))
    return;
  const auto read = [](std::string_view bytes) {
    caf::binary_deserializer source{nullptr, bytes.data(), bytes.size()};
    Message message;
    return source(message) || source.remaining() > 0 ? "" : serialized(message);
  };
  const auto by_caf = read(payload.substr(prefix.size()));
  ensure(by_caf.empty() || read(by_caf) == by_caf, "a message survives a round trip");
  if (auto decoded = peer::raft_codec::decode(payload); !decoded.empty())
    ensure(serialized(decoded.get_mutable_as<Message>(0)) == by_caf, "both decoders agree");
}

void check_round_trip(const auto& bytes, const auto& decode) {
  if (const auto record = decode(bytes)) {
    const auto again = encode(*record);
    ensure(decode(again) == record, "a record survives a round trip");
  }
}

} // namespace

std::vector<std::string> encoded_seeds() {
  configuration members{.cluster = {1}};
  members.members[{1}] = {.peer_urls = {"http://a:2380"}, .name = "a", .leader_priority = 3};
  members.outgoing[{2}] = {.is_learner = true};
  members.removed.insert({3});
  std::vector<std::string> seeds{std::string{encode(members).view()},
                                 std::string{encode(configuration_change{}).view()},
                                 encode(witness_record{}), encode(witness_record{.created = 1}),
                                 encode_stamp(1000, stamp::cause::write, "root", "[::1]:80")};
  for_each_message(
    [&]<class Message>(Message& x) { seeds.push_back(prefix_of<Message>() + serialized(x)); });
  return seeds;
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  static const google::protobuf::LogSilencer no_utf8_warnings;
  const std::string_view input{reinterpret_cast<const char*>(data), size};
  for_each_message([&]<class Message>(Message&) { check_message<Message>(input); });
  check_round_trip(blob::copy_of(input), decode_configuration);
  check_round_trip(blob::copy_of(input), decode_configuration_change);
  check_round_trip(input, decode_witness_record);
  decode_stamp(input);
  return 0;
}
