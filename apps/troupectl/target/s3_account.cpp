#include "apps/troupectl/target/s3_account.hpp"

#include "actors/runtime/log/log.hpp"
#include "apps/troupectl/target/backup_target.hpp"
#include "apps/troupectl/target/s3_credentials_file.hpp"
#include "apps/troupectl/text/safe_text.hpp"
#include "storage/fs/text_file.hpp"

#include <algorithm>
#include <boost/algorithm/string/trim.hpp>
#include <filesystem>
#include <google/protobuf/util/time_util.h>
#include <nlohmann/json.hpp>
#include <utility>

namespace troupe::ctl {

s3_account& s3_account::of(const s3_identity& identity) {
  static std::mutex mutex;
  static std::map<s3_identity, s3_account> accounts;
  const std::lock_guard lock{mutex};
  return accounts.try_emplace(identity, identity).first->second;
}

s3_account::s3_account(s3_identity identity) : identity_(std::move(identity)) {}

s3_credentials s3_account::credentials(s3_http& http) {
  constexpr std::chrono::seconds renewal_pause{30};
  if (!identity_.fixed.access_key.empty())
    return identity_.fixed;
  const std::lock_guard lock{mutex_};
  try {
    std::error_code no_file;
    const bool uses_agent = !identity_.container_url.empty()
                            && !std::filesystem::is_regular_file(identity_.file, no_file);
    if (identity_.token_file.empty() && !uses_agent)
      read_file();
    else if (current_.access_key.empty() || std::chrono::steady_clock::now() >= renew_at_)
      uses_agent ? ask_container_agent(http) : assume_role(http);
  } catch (const target_error& error) {
    if (current_.access_key.empty())
      throw;
    renew_at_ = std::chrono::steady_clock::now() + renewal_pause;
    log::warn("failed to renew the S3 credentials; using the previous ones",
              {{"error", error.what()}});
  }
  return current_;
}

bool s3_account::reject(const s3_credentials& used) {
  const std::lock_guard lock{mutex_};
  if (used == current_)
    current_ = {};
  return identity_.fixed.access_key.empty();
}

void s3_account::read_file() try {
  current_ = parse_credentials_file(read_text_file(identity_.file), identity_.profile);
} catch (const std::runtime_error& error) {
  throw target_error("cannot use the credentials file " + identity_.file + ": " + error.what());
}

void s3_account::assume_role(s3_http& http) try {
  const auto token = boost::algorithm::trim_copy(read_text_file(identity_.token_file));
  std::map<std::string, std::string> parameters{{"Action", "AssumeRoleWithWebIdentity"},
                                                {"RoleSessionName", identity_.session_name},
                                                {"Version", "2011-06-15"},
                                                {"WebIdentityToken", token}};
  if (!identity_.role_arn.empty())
    parameters["RoleArn"] = identity_.role_arn;
  const auto form = encode_s3_query(parameters);
  const auto response = http.send({.method = "POST", .url = identity_.sts_url, .body = form});
  if (!response.error.empty())
    throw std::runtime_error{"STS request to " + identity_.sts_url
                             + " failed: " + response.problem({token})};
  start_session(identity_.sts_url, "SessionToken",
                [&](const std::string& tag) { return xml_element_text(response.body, tag); });
} catch (const std::runtime_error& error) {
  throw target_error("cannot use the web identity token " + identity_.token_file + ": "
                     + error.what());
}

void s3_account::ask_container_agent(s3_http& http) try {
  const auto& file = identity_.container_token_file;
  const auto token =
    file.empty() ? identity_.container_token : boost::algorithm::trim_copy(read_text_file(file));
  if (!is_safe(token))
    throw std::runtime_error{"the token has a control character"};
  const auto response = http.send({.method = "GET",
                                   .url = identity_.container_url,
                                   .headers = {{"authorization", token}},
                                   .bypasses_proxy = true});
  if (!response.error.empty())
    throw std::runtime_error{response.status == 0 ? response.error
                                                  : "HTTP " + std::to_string(response.status)};
  const auto fields = nlohmann::json::parse(response.body, nullptr, false);
  start_session(identity_.container_url, "Token", [&](const std::string& name) {
    return fields.contains(name) && fields[name].is_string() ? fields[name].get<std::string>() : "";
  });
} catch (const std::runtime_error& error) {
  const auto& file = identity_.container_token_file;
  throw target_error("cannot get container credentials from " + identity_.container_url
                     + (file.empty() ? "" : " with the token " + file) + ": " + error.what());
}

void s3_account::start_session(const std::string& url, const std::string& token_field,
                               const std::function<std::string(const std::string&)>& read_field) {
  const auto field = [&](const std::string& name) {
    auto value = boost::algorithm::trim_copy(read_field(name));
    if (value.empty() || !is_safe(value))
      throw std::runtime_error{"the response of " + url + " has no valid " + name};
    return value;
  };
  using google::protobuf::util::TimeUtil;
  google::protobuf::Timestamp expiration;
  if (!TimeUtil::FromString(field("Expiration"), &expiration))
    throw std::runtime_error{"the response of " + url + " has no valid Expiration"};
  const std::chrono::milliseconds lifetime{
    TimeUtil::DurationToMilliseconds(expiration - TimeUtil::GetCurrentTime())};
  current_ = {field("AccessKeyId"), field("SecretAccessKey"), field(token_field)};
  renew_at_ = std::chrono::steady_clock::now()
              + std::clamp<std::chrono::milliseconds>(lifetime / 2, std::chrono::seconds{1},
                                                      std::chrono::hours{6});
}

} // namespace troupe::ctl
