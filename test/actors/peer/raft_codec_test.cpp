#include "actors/peer/raft_codec.hpp"
#include "messages/type_ids.hpp"

#include <caf/all.hpp>
#include <caf/io/basp/instance.hpp>
#include <gtest/gtest.h>
#include <string>
#include <vector>

namespace troupe::peer::raft_codec {

namespace {

namespace basp = caf::io::basp;

class raft_codec_test : public ::testing::Test {
protected:
  static caf::actor_system_config& configure(caf::actor_system_config& config) {
    register_messages(config);
    return config;
  }

  std::vector<char> encoded_by_caf(const caf::message& content) {
    const std::vector<caf::strong_actor_ptr> no_stages;
    auto payload = caf::make_callback(
      [&](caf::serializer& sink) -> caf::error { return sink(no_stages, content); });
    caf::scoped_execution_unit context{&system};
    auto written = header;
    std::vector<char> bytes;
    basp::instance::write(&context, bytes, written, &payload);
    return bytes;
  }

  template <class Message>
  void check(const Message& message) {
    const auto content = caf::make_message(message);
    std::vector<char> bytes;
    ASSERT_TRUE(encode(header, content, bytes));
    ASSERT_EQ(bytes, encoded_by_caf(content));
    const std::string_view all{bytes.data(), bytes.size()};
    const auto payload = all.substr(basp::header_size);
    auto expected = header;
    expected.payload_len = payload.size();
    EXPECT_TRUE(decode_header(all.substr(0, basp::header_size)) == expected);
    const auto decoded = decode(payload);
    ASSERT_TRUE(decoded.template match_elements<Message>());
    EXPECT_TRUE(decoded.template get_as<Message>(0) == message);
    for (std::size_t size = 0; size < payload.size(); ++size)
      EXPECT_TRUE(decode(payload.substr(0, size)).empty()) << size;
    EXPECT_TRUE(decode(std::string{payload} + 'x').empty());
  }

  const basp::header header{basp::message_type::direct_message, 0, 0, 1ULL << 60, 0x0102, 0x0304};
  caf::actor_system_config config;
  caf::actor_system system{configure(config)};
};

TEST_F(raft_codec_test, writes_and_reads_the_bytes_of_caf) {
  const entry first{{{2}, {0x0102030405060708}}, entry_kind::term_start, {{3}, {4}, 5}, {}};
  const entry second{{{2}, {7}}, entry_kind::command, {{3}, {4}, 6}, blob{std::string(300, 'v')}};
  check(append{{2}, {~0ULL}, {{1}, {5}}, {first, second}, {4}, 9, {3}});
  check(append{});
  check(append_reply{{2}, {3}, true, {4}, 5});
  check(append_reply{});
  check(forward_propose_v2{{4}, {{1}, {2}, {{3, entry_kind::term_start, {}}}}});
  check(forward_propose{{1}, {2}, std::vector(130, proposal{3, entry_kind::command, blob{"p"}})});
  check(forward_read{{1}, {2}, 3});
  check(forward_read_reply{{1}, {2}, errc::no_leader, {3}});
}

TEST_F(raft_codec_test, compresses_the_payload_if_the_entries_are_large) {
  storage::batch_compressor compressor;
  const auto append_of = [](std::size_t entries, std::size_t bytes) {
    return caf::make_message(
      append{.entries = std::vector(entries, entry{.payload = blob{std::string(bytes, 'v')}})});
  };
  std::vector<char> bytes;
  ASSERT_TRUE(encode(header, append_of(20, 300), bytes, &compressor));
  EXPECT_EQ(bytes, encoded_by_caf(append_of(20, 300)));

  bytes.clear();
  ASSERT_TRUE(encode(header, append_of(2, 3000), bytes, &compressor));
  const auto payload = std::string_view{bytes}.substr(basp::header_size);
  auto expected = header;
  expected.flags = 0x80;
  expected.payload_len = payload.size();
  EXPECT_TRUE(decode_header({bytes.data(), basp::header_size}) == expected);
  const auto plain = encoded_by_caf(append_of(2, 3000));
  EXPECT_EQ(storage::batch_compressor::decompress(payload),
            std::string_view{plain}.substr(basp::header_size));
}

TEST_F(raft_codec_test, leaves_other_types_to_caf) {
  for (const auto& content : {caf::make_message(ping_v1{1}), caf::make_message(7),
                              caf::make_message(append{}, append{}), caf::message{}}) {
    std::vector<char> bytes;
    EXPECT_FALSE(encode(header, content, bytes));
    EXPECT_TRUE(bytes.empty());
    bytes = encoded_by_caf(content);
    EXPECT_TRUE(
      decode(std::string_view{bytes.data(), bytes.size()}.substr(basp::header_size)).empty());
  }
}

TEST_F(raft_codec_test, rejects_a_count_of_elements_that_the_payload_cannot_hold) {
  const auto bytes = encoded_by_caf(caf::make_message(forward_propose{}));
  const std::string without_count{bytes.begin() + basp::header_size, bytes.end() - 1};
  EXPECT_FALSE(decode(without_count + '\0').empty());
  EXPECT_TRUE(decode(without_count + "\xff\xff\xff\xff\xff\xff\xff\x7f").empty());
}

} // namespace

} // namespace troupe::peer::raft_codec
