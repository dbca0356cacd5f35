#include "actors/auth/jwt.hpp"
#include "actors/runtime/log/log.hpp"
#include "test/actors/auth/jwt_fixture.hpp"

#include <atomic>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <limits>
#include <map>
#include <openssl/encoder.h>
#include <openssl/err.h>
#include <openssl/x509.h>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

namespace troupe::auth {

namespace {

using test_keys::base64url;
using test_keys::key_directory;
using test_keys::signed_token;
using ::testing::HasSubstr;

constexpr std::int64_t issued_at = 1'700'000'000;
constexpr auto alice_claims = R"({"username":"alice","revision":7})";

/// The keys of all cases, named after their types. Each is generated once.
struct shared_keys : key_directory {
  shared_keys() {
    write("secret", "0123456789abcdef0123456789abcdef\n");
    for (const char* type : {"RSA-2048", "P-256", "P-384", "P-521", "ED25519"})
      pairs[type] = generate(type, type);
  }

  std::map<std::string, std::shared_ptr<EVP_PKEY>> pairs;
};

const shared_keys& keys() {
  static const shared_keys all;
  return all;
}

std::string key_path(const std::string& method) {
  static const std::map<std::string, std::string> curves{
    {"ES256", "P-256"}, {"ES384", "P-384"}, {"ES512", "P-521"}, {"EdDSA", "ED25519"}};
  if (method.starts_with('E'))
    return keys().path(curves.at(method));
  return keys().path(method.starts_with("HS") ? "secret" : "RSA-2048");
}

std::string signer_option(const std::string& method) {
  return "jwt,sign-method=" + method + ",priv-key=" + key_path(method);
}

std::shared_ptr<const jwt_codec> signer(const std::string& method) {
  return make_jwt_codec(signer_option(method));
}

std::optional<jwt_claims> verify_claims(const std::string& claims) {
  const jwt_key key{"HS256", key_path("HS256"), {}};
  return signer("HS256")->verify(signed_token(key, R"({"alg":"HS256"})", claims));
}

std::string refusal(const std::string& option) {
  try {
    make_jwt_codec(option);
  } catch (const std::invalid_argument& error) {
    EXPECT_EQ(ERR_peek_error(), 0U) << option;
    return error.what();
  }
  return "accepted";
}

const std::vector<std::string> all_methods{"HS256", "HS384", "HS512", "RS256", "RS384",
                                           "RS512", "PS256", "PS384", "PS512", "ES256",
                                           "ES384", "ES512", "EdDSA"};

class jwt_method : public ::testing::TestWithParam<std::string> {};

INSTANTIATE_TEST_SUITE_P(all, jwt_method, ::testing::ValuesIn(all_methods),
                         [](const auto& method) { return method.param; });

TEST_P(jwt_method, verifies_its_own_tokens) {
  const auto codec = signer(GetParam());
  const std::string user = "al\"ice\n\\é";
  const auto revision = std::numeric_limits<std::uint64_t>::max();
  const auto claims = codec->verify(codec->sign(user, revision, issued_at));
  ASSERT_TRUE(claims);
  EXPECT_EQ(claims->user, user);
  EXPECT_EQ(claims->revision, revision);
  EXPECT_EQ(claims->expires, issued_at + 300);
  EXPECT_EQ(claims->not_before, std::nullopt);
}

TEST_P(jwt_method, rejects_altered_tokens) {
  const auto codec = signer(GetParam());
  const auto token = codec->sign("alice", 7, issued_at);
  const auto root = codec->sign("root", 7, issued_at);
  const auto last_dot = token.rfind('.');
  std::vector<std::string> altered{root.substr(0, root.rfind('.')) + token.substr(last_dot),
                                   token.substr(0, last_dot),
                                   token.substr(0, last_dot + 1),
                                   token.substr(0, token.size() - 4),
                                   token + "AAAA",
                                   token + "=",
                                   token + "\n",
                                   token + "."};
  for (const auto position : {std::size_t{5}, last_dot - 5, last_dot + 5, token.size() - 1})
    altered.emplace_back(token)[position] ^= 1;
  for (const auto& bad : altered) {
    EXPECT_FALSE(codec->verify(bad)) << bad;
    EXPECT_EQ(ERR_peek_error(), 0U) << bad;
  }
}

TEST_P(jwt_method, rejects_tokens_of_other_methods) {
  const auto token = signer(GetParam())->sign("alice", 7, issued_at);
  for (const auto& method : all_methods)
    EXPECT_EQ(signer(method)->verify(token).has_value(), method == GetParam()) << method;
}

TEST_P(jwt_method, rejects_alg_none) {
  const auto codec = signer(GetParam());
  const std::string header = R"({"alg":"none"})";
  EXPECT_FALSE(codec->verify(base64url(header) + '.' + base64url(alice_claims) + '.'));
  const jwt_key key{GetParam(), key_path(GetParam()), {}};
  EXPECT_FALSE(codec->verify(signed_token(key, header, alice_claims)));
}

TEST(jwt, writes_etcds_header_and_claims) {
  const auto token = signer("HS256")->sign("alice", 7, issued_at);
  EXPECT_EQ(token.substr(0, token.rfind('.')),
            base64url(R"({"alg":"HS256","typ":"JWT"})") + '.'
              + base64url(R"({"exp":1700000300,"revision":7,"username":"alice"})"));
}

TEST(jwt, rejects_a_token_of_another_key) {
  const key_directory other;
  other.generate("key", "P-256");
  const auto forger = make_jwt_codec("jwt,sign-method=ES256,priv-key=" + other.path("key"));
  EXPECT_FALSE(signer("ES256")->verify(forger->sign("root", 7, issued_at)));
}

TEST(jwt, rejects_an_hmac_made_with_the_public_key) {
  const jwt_key forger{"HS256", key_path("RS256") + ".pub", {}};
  const auto codec = make_jwt_codec("jwt,sign-method=RS256,pub-key=" + key_path("RS256") + ".pub");
  for (const char* header : {R"({"alg":"HS256"})", R"({"alg":"RS256"})"})
    EXPECT_FALSE(codec->verify(signed_token(forger, header, alice_claims))) << header;
}

TEST(jwt, rejects_an_ecdsa_signature_of_zeros) {
  const auto text = base64url(R"({"alg":"ES256"})") + '.' + base64url(alice_claims);
  EXPECT_FALSE(signer("ES256")->verify(text + '.' + base64url(std::string(64, '\0'))));
}

// Half of the integers of a P-521 signature need a leading zero byte.
TEST(jwt, pads_short_ecdsa_integers) {
  const jwt_key key{"ES512", key_path("ES512"), {}};
  for (int i = 0; i < 32; ++i) {
    const auto signature = key.sign("text");
    EXPECT_EQ(signature.size(), 132U);
    EXPECT_TRUE(key.verify("text", signature));
  }
}

TEST(jwt, requires_the_method_in_the_header) {
  const jwt_key key{"HS256", key_path("HS256"), {}};
  const auto codec = signer("HS256");
  EXPECT_TRUE(codec->verify(signed_token(key, R"({"kid":"1","alg":"HS256"})", alice_claims)));
  for (const char* header :
       {"", "{}", "null", R"(["alg"])", R"({"alg":1})", R"({"alg":"hs256"})", R"({"alg":"HS384"})"})
    EXPECT_FALSE(codec->verify(signed_token(key, header, alice_claims))) << header;
}

TEST(jwt, rejects_malformed_claims) {
  for (const char* claims :
       {"", "{", "[]", "7", R"({"username":"a"})", R"({"revision":7})",
        R"({"username":1,"revision":7})", R"({"username":"a","revision":"7"})",
        R"({"username":"a","revision":-1})", R"({"username":"a","revision":1e20})",
        R"({"username":"a","revision":1e999})", R"({"username":"a","revision":7,"exp":"1"})",
        R"({"username":"a","revision":7,"exp":null})", R"({"username":"a","revision":7,"nbf":[]})",
        "{\"username\":\"\xff\",\"revision\":7}"})
    EXPECT_FALSE(verify_claims(claims)) << claims;
  EXPECT_FALSE(verify_claims(std::string(20'000, '[') + std::string(20'000, ']')));
}

TEST(jwt, is_valid_from_nbf_until_exp) {
  const auto claims =
    verify_claims(R"({"username":"a","revision":7.0,"nbf":100,"exp":200.9,"iss":"other"})");
  ASSERT_TRUE(claims);
  EXPECT_EQ(claims->revision, 7U);
  EXPECT_FALSE(claims->valid_at(99));
  EXPECT_TRUE(claims->valid_at(100));
  EXPECT_TRUE(claims->valid_at(199));
  EXPECT_FALSE(claims->valid_at(200));
}

TEST(jwt, never_expires_without_exp) {
  EXPECT_TRUE(verify_claims(alice_claims).value().valid_at(issued_at));
}

TEST(jwt, clamps_extreme_times) {
  const std::string start = R"({"username":"a","revision":7,)";
  EXPECT_TRUE(verify_claims(start + R"("exp":1e300})").value().valid_at(issued_at));
  EXPECT_FALSE(verify_claims(start + R"("exp":-1e300})").value().valid_at(issued_at));
  EXPECT_FALSE(verify_claims(start + R"("nbf":18446744073709551615})").value().valid_at(issued_at));
}

// CVE-2025-30204
TEST(jwt, rejects_oversized_tokens_and_extra_dots) {
  const auto codec = signer("HS256");
  for (const std::size_t dots : {0U, 1U, 2U, 3U, 60'000U, 1'000'000U})
    EXPECT_FALSE(codec->verify(std::string(dots, '.'))) << dots;
  EXPECT_TRUE(codec->verify(codec->sign(std::string(max_jwt_bytes / 2, 'a'), 7, issued_at)));
  EXPECT_FALSE(codec->verify(codec->sign(std::string(max_jwt_bytes, 'a'), 7, issued_at)));
}

TEST(jwt, serves_several_threads) {
  const auto codec = signer("ES256");
  std::atomic<int> verified = 0;
  {
    std::vector<std::jthread> threads(4);
    for (auto& thread : threads)
      thread = std::jthread{[&] {
        for (int i = 0; i < 50; ++i)
          verified += codec->verify(codec->sign("alice", 7, issued_at)) ? 1 : 0;
      }};
  }
  EXPECT_EQ(verified, 200);
}

TEST(auth_token_option, simple_needs_no_codec) {
  EXPECT_EQ(make_jwt_codec("simple"), nullptr);
  EXPECT_EQ(make_jwt_codec("simple,unused=1"), nullptr);
}

TEST(auth_token_option, empty_value_disables_tokens) {
  const auto codec = make_jwt_codec("");
  ASSERT_NE(codec, nullptr);
  EXPECT_FALSE(codec->can_sign());
  EXPECT_FALSE(codec->verify(signer("HS256")->sign("root", 7, issued_at)));
}

TEST(auth_token_option, sets_the_ttl) {
  const std::map<std::string, int> seconds{{"1h30m", 5400}, {"2.5s", 2}, {"1ms", 1}, {"", 300}};
  for (const auto& [ttl, expected] : seconds) {
    const auto codec = make_jwt_codec(signer_option("HS256") + ",ttl=" + ttl);
    EXPECT_EQ(codec->verify(codec->sign("a", 1, 0)).value().expires, expected) << ttl;
  }
}

TEST(auth_token_option, warns_of_unknown_names) {
  ::testing::internal::CaptureStderr();
  EXPECT_TRUE(make_jwt_codec(signer_option("HS256") + ",issuer=me")->can_sign());
  log::flush();
  const auto logged = ::testing::internal::GetCapturedStderr();
  EXPECT_THAT(logged, HasSubstr("unknown JWT options"));
  EXPECT_THAT(logged, HasSubstr("issuer"));
}

TEST(auth_token_option, public_key_alone_only_verifies) {
  for (const std::string method : {"RS256", "PS384", "ES512", "EdDSA"}) {
    const auto public_key = ",pub-key=" + key_path(method) + ".pub";
    const auto both = make_jwt_codec(signer_option(method) + public_key);
    const auto verifier = make_jwt_codec("jwt,sign-method=" + method + public_key);
    EXPECT_FALSE(verifier->can_sign()) << method;
    EXPECT_TRUE(verifier->verify(both->sign("alice", 7, issued_at))) << method;
  }
}

TEST(auth_token_option, reads_pkcs1_keys_and_certificates) {
  auto* key = keys().pairs.at("RSA-2048").get();
  const key_directory files;
  const auto write_pkcs1 = [&](const char* name, int selection) {
    const std::shared_ptr<OSSL_ENCODER_CTX> encoder{
      OSSL_ENCODER_CTX_new_for_pkey(key, selection, "PEM", "type-specific", nullptr),
      OSSL_ENCODER_CTX_free};
    return files.write_pem(name, [&](BIO* out) { return OSSL_ENCODER_to_bio(encoder.get(), out); });
  };
  const auto certificate = tls::owned(X509_new());
  X509_gmtime_adj(X509_getm_notBefore(certificate.get()), 0);
  X509_gmtime_adj(X509_getm_notAfter(certificate.get()), 0);
  X509_set_pubkey(certificate.get(), key);
  X509_sign(certificate.get(), key, EVP_sha256());
  const auto token =
    make_jwt_codec("jwt,sign-method=RS256,priv-key=" + write_pkcs1("key", EVP_PKEY_KEYPAIR))
      ->sign("alice", 7, issued_at);
  for (const auto& path :
       {write_pkcs1("public", EVP_PKEY_PUBLIC_KEY), files.write_pem("certificate", [&](BIO* out) {
          return PEM_write_bio_X509(out, certificate.get());
        })})
    EXPECT_TRUE(make_jwt_codec("jwt,sign-method=RS256,pub-key=" + path)->verify(token)) << path;
}

TEST(auth_token_option, refuses_malformed_values) {
  const auto good = signer_option("HS256");
  EXPECT_THAT(refusal("JWT"), HasSubstr("must be simple or jwt"));
  EXPECT_THAT(refusal("simple,"), HasSubstr("option 1 does not have the form name=value"));
  EXPECT_THAT(refusal(good + ",ttl=1=2"), HasSubstr("option 3 does not have the form name=value"));
  EXPECT_THAT(refusal(good + ",ttl=1m,ttl=1m"), HasSubstr("ttl is given twice"));
  for (const char* ttl : {"300", "0", "-1m"})
    EXPECT_THAT(refusal(good + ",ttl=" + ttl), HasSubstr("ttl must be a positive duration"));
  for (const char* option : {"jwt", "jwt,sign-method=none", "jwt,sign-method=hs256"})
    EXPECT_THAT(refusal(option), HasSubstr("sign-method must be one of HS256"));
}

TEST(auth_token_option, refuses_missing_and_unreadable_keys) {
  const key_directory files;
  EXPECT_THAT(refusal("jwt,sign-method=ES256"), HasSubstr("needs priv-key or pub-key"));
  EXPECT_THAT(refusal("jwt,sign-method=HS256,pub-key=" + key_path("HS256")),
              HasSubstr("needs priv-key"));
  const std::string start = "jwt,sign-method=HS256,priv-key=";
  EXPECT_THAT(refusal(start + files.path("absent")), HasSubstr("absent: No such file"));
  EXPECT_THAT(refusal(start + files.path("")), HasSubstr("Is a directory"));
  EXPECT_THAT(refusal(start + files.write("empty", "")), HasSubstr("is empty"));
  EXPECT_THAT(refusal(start + files.write("large", std::string(2 << 20, 'x'))),
              HasSubstr("larger than 1 MiB"));
}

TEST(auth_token_option, refuses_unsuitable_keys) {
  const key_directory files;
  const auto other = files.generate("other", "P-256");
  files.generate("short", "RSA-1024");
  files.write_pem("encrypted", [&](BIO* out) {
    return PEM_write_bio_PKCS8PrivateKey(out, other.get(), EVP_aes_128_cbc(), "pass", 4, nullptr,
                                         nullptr);
  });
  const std::string start = "jwt,sign-method=ES256,priv-key=";
  EXPECT_THAT(refusal(start + key_path("ES384")), HasSubstr("needs a key of type P-256"));
  EXPECT_THAT(refusal(start + key_path("RS256")), HasSubstr("needs a key of type P-256"));
  EXPECT_THAT(refusal(start + files.path("other.pub")), HasSubstr("no unencrypted PEM private"));
  EXPECT_THAT(refusal(start + files.path("encrypted")), HasSubstr("no unencrypted PEM private"));
  EXPECT_THAT(refusal("jwt,sign-method=ES256,pub-key=" + key_path("HS256")),
              HasSubstr("no PEM public key"));
  EXPECT_THAT(refusal("jwt,sign-method=EdDSA,pub-key=" + files.path("other.pub")),
              HasSubstr("needs a key of type ED25519"));
  EXPECT_THAT(refusal(signer_option("ES256") + ",pub-key=" + files.path("other.pub")),
              HasSubstr("does not match"));
  EXPECT_THAT(refusal("jwt,sign-method=PS512,priv-key=" + files.path("short")),
              HasSubstr("too short for PS512"));
}

} // namespace

} // namespace troupe::auth
