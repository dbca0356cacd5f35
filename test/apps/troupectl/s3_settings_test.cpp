#include "apps/troupectl/command_line/exit.hpp"
#include "apps/troupectl/target/s3_credentials_file.hpp"
#include "storage/fs/text_file.hpp"

#include <gtest/gtest.h>
#include <map>

namespace troupe::ctl {
namespace {

s3_settings s3_settings_with(std::map<std::string, std::string> variables) {
  return parse_s3_settings("s3://b/p", [&](const char* name) { return variables[name].c_str(); });
}

TEST(s3_variables_test, china_regions_have_their_own_domain) {
  const auto settings = s3_settings_with(
    {{"AWS_REGION", "cn-north-1"}, {"AWS_WEB_IDENTITY_TOKEN_FILE", "t"}, {"AWS_ROLE_ARN", "r"}});
  EXPECT_EQ(settings.bucket_url, "https://b.s3.cn-north-1.amazonaws.com.cn/");
  EXPECT_EQ(settings.identity.sts_url, "https://sts.cn-north-1.amazonaws.com.cn/");
}

TEST(s3_variables_test, either_addressing_style_can_be_chosen) {
  EXPECT_EQ(s3_settings_with({{"TROUPE_S3_ADDRESSING_STYLE", "path"}}).bucket_url,
            "https://s3.us-east-1.amazonaws.com/b/");
  EXPECT_EQ(s3_settings_with(
              {{"TROUPE_S3_ADDRESSING_STYLE", "virtual"}, {"AWS_ENDPOINT_URL", "http://h:9"}})
              .bucket_url,
            "http://b.h:9/");
}

TEST(s3_variables_test, keys_precede_a_web_identity_which_precedes_the_file) {
  std::map<std::string, std::string> variables{{"HOME", "/home/u"}};
  EXPECT_EQ(s3_settings_with(variables).identity,
            (s3_identity{.file = "/home/u/.aws/credentials", .profile = "default"}));
  variables.insert({{"AWS_WEB_IDENTITY_TOKEN_FILE", "t"}, {"AWS_ENDPOINT_URL", "http://h"}});
  EXPECT_EQ(s3_settings_with(variables).identity,
            (s3_identity{.token_file = "t", .session_name = "troupectl", .sts_url = "http://h/"}));
  variables.insert({{"AWS_ACCESS_KEY_ID", "a"}, {"AWS_SECRET_ACCESS_KEY", "s"}});
  EXPECT_EQ(s3_settings_with(variables).identity, (s3_identity{.fixed = {"a", "s"}}));
}

TEST(s3_variables_test, container_credentials_come_from_a_local_agent_or_over_tls) {
  for (const auto* url : {"http://169.254.170.23/v1/credentials", "http://[fd00:ec2::23]/v1",
                          "http://[::1]:80/", "https://example.com/"})
    EXPECT_EQ(
      s3_settings_with({{"AWS_CONTAINER_CREDENTIALS_FULL_URI", url}}).identity.container_url, url);
  EXPECT_EQ(
    s3_settings_with({{"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "/v2/a"}}).identity.container_url,
    "http://169.254.170.2/v2/a");
}

TEST(s3_variables_test, refuses_unknown_and_contradictory_values) {
  for (const auto& variables : std::initializer_list<std::map<std::string, std::string>>{
         {{"TROUPE_S3_ADDRESSING_STYLE", "dns"}},
         {{"TROUPE_S3_SSE", "yes"}},
         {{"TROUPE_S3_SSE", "AES256"}, {"TROUPE_S3_SSE_KMS_KEY_ID", "k"}},
         {{"AWS_MAX_ATTEMPTS", "0"}},
         {{"AWS_CONTAINER_CREDENTIALS_FULL_URI", "http://example.com/"}},
         {{"AWS_CONTAINER_CREDENTIALS_FULL_URI", "file:///etc/hosts"}},
         {{"AWS_WEB_IDENTITY_TOKEN_FILE", "t"}}})
    EXPECT_THROW(s3_settings_with(variables), command_failed) << variables.begin()->first;
}

TEST(s3_credentials_file_test, reads_a_profile_as_editors_and_tools_write_it) {
  const std::string plain = "[p]\naws_access_key_id = a\naws_secret_access_key = s/+=#\n";
  for (const auto& text :
       {plain, "\xef\xbb\xbf" + plain + "\xef\xbb\xbf[other]\naws_session_token = t",
        "[p]\naws_access_key_id = old\naws_session_token = old\n" + plain,
        std::string{"; note\r\n[profile p] # note\r\n  AWS_ACCESS_KEY_ID: 'a' ; note\r\n"
                    "aws_secret_access_key=\"s/+=#\"\r\n#aws_session_token=t"}})
    EXPECT_EQ(parse_credentials_file(decode_text(text), "p"), (s3_credentials{"a", "s/+=#"}))
      << text;
}

TEST(s3_credentials_file_test, refuses_a_profile_without_usable_keys) {
  for (const auto* text :
       {"", "[q]\naws_access_key_id=a\naws_secret_access_key=s", "[p]\naws_access_key_id=a",
        "[p]\nrole_arn=r", "[p]\naws_access_key_id=a\x01\naws_secret_access_key=s"})
    EXPECT_THROW(parse_credentials_file(text, "p"), std::runtime_error) << text;
}

} // namespace
} // namespace troupe::ctl
