#include "actors/net/tls/tls_stream.hpp"
#include "test/actors/net/tls_fixture.hpp"

#include <gtest/gtest.h>
#include <random>

namespace troupe::tls {
namespace {

struct tls_stream : test::tls_fixture {
  void SetUp() override {
    ASSERT_EQ(client.connect(server), outcome::done);
  }

  tls_context context{options, port::client};
  stream server{context};
  test::memory_client client{alice};
  std::vector<char> buffer;
  std::vector<char> output;
};

TEST_F(tls_stream, decrypts_input_that_is_split_anywhere) {
  std::mt19937 random{1};
  const auto plaintext = peer::random_bytes(random, 100'000);
  for (const std::size_t piece : {1, 5, 4096, 16'405, 65'536}) {
    const auto sent = client.encrypt(plaintext);
    std::string received;
    for (std::size_t at = 0; at < sent.size(); at += piece) {
      const auto result = server.decrypt(std::string_view{sent}.substr(at, piece), buffer, output);
      ASSERT_EQ(result.state, outcome::done);
      received += result.plaintext;
    }
    EXPECT_TRUE(received == plaintext) << piece;
  }
}

TEST_F(tls_stream, uses_a_slow_curve_only_if_the_client_lacks_p256) {
  for (const auto& [offered, used] : {std::pair{"P-384:P-256", NID_X9_62_prime256v1},
                                      {"P-521:P-384:P-256", NID_X9_62_prime256v1},
                                      {"P-384", NID_secp384r1},
                                      {"X25519:P-384:P-256", NID_X25519}}) {
    stream other{context};
    const test::memory_client offering{alice};
    SSL_set1_groups_list(offering.ssl(), offered);
    ASSERT_EQ(offering.connect(other), outcome::done) << offered;
    EXPECT_EQ(SSL_get_negotiated_group(offering.ssl()), used) << offered;
  }
}

TEST_F(tls_stream, encrypts_more_than_one_record) {
  const std::string plaintext(100'000, 'x');
  ASSERT_TRUE(server.encrypt(plaintext, output));
  EXPECT_LT(output.size(), plaintext.size() + 200);
  EXPECT_TRUE(client.decrypt(output) == plaintext);
}

TEST_F(tls_stream, returns_the_data_before_close_notify_and_answers_it_once) {
  SSL_write(client.ssl(), "last", 4);
  SSL_shutdown(client.ssl());
  const auto result = server.decrypt(client.exchange(), buffer, output);
  EXPECT_EQ(result.plaintext, "last");
  EXPECT_EQ(result.state, outcome::closed);
  server.close(output);
  const auto size = output.size();
  server.close(output);
  EXPECT_EQ(output.size(), size);
  client.exchange(output);
  EXPECT_EQ(SSL_shutdown(client.ssl()), 1);
}

TEST_F(tls_stream, a_corrupt_record_ends_the_connection) {
  auto sent = client.encrypt("request");
  sent.back() ^= 1;
  const auto result = server.decrypt(sent, buffer, output);
  EXPECT_EQ(result.state, outcome::failed);
  EXPECT_EQ(result.plaintext, "");
  EXPECT_FALSE(server.encrypt("response", output));
}

TEST_F(tls_stream, continues_after_a_key_update) {
  ASSERT_EQ(SSL_key_update(client.ssl(), SSL_KEY_UPDATE_REQUESTED), 1);
  EXPECT_EQ(server.decrypt(client.encrypt("request"), buffer, output).plaintext, "request");
  ASSERT_TRUE(server.encrypt("response", output));
  EXPECT_EQ(client.decrypt(output), "response");
}

} // namespace
} // namespace troupe::tls
