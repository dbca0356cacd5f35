#include "apps/troupectl/target/s3_versions.hpp"

#include "actors/runtime/log/log.hpp"

#include <utility>

namespace troupe::ctl {

// A GET names the current version, and costs a twelfth of a listing at AWS.
bool s3_versions::remove_all(const std::string& name) {
  for (std::string removed; is_active();) {
    const auto current =
      client_.send({"GET", name, {}, {{"range", "bytes=0-0"}}}, {"NoSuchKey", "InvalidRange"});
    if (current.error == "NoSuchKey")
      return true;
    // An object that is older than the bucket's versioning has the version "null".
    const auto named = current.header("x-amz-version-id");
    const auto version = named.empty() ? "null" : named;
    if (std::exchange(removed, version) == version || !remove_version(name, version))
      break;
  }
  return false;
}

void s3_versions::remove_noncurrent(const std::string& name) {
  if (!is_active())
    return;
  const auto key = client_.settings().prefix + name;
  const auto listing = client_.send(
    {"GET", "", {{"max-keys", "20"}, {"prefix", key}, {"versions", ""}}}, {s3_client::any_refusal});
  if (!check(name, listing))
    return;
  // The oldest comes last, and is the first to leave the retention period of Object Lock.
  std::string_view rest = listing.body;
  for (std::size_t at = 0; (at = rest.rfind("<Version>")) != rest.npos; rest = rest.substr(0, at)) {
    const auto field = [&](const char* tag) { return xml_element_text(rest.substr(at), tag); };
    if (field("Key") == key && field("IsLatest") == "false" && !field("VersionId").empty()
        && !remove_version(name, field("VersionId")))
      return;
  }
}

bool s3_versions::is_active() const {
  return client_.has_seen_versions() && std::chrono::steady_clock::now() >= paused_until_;
}

bool s3_versions::remove_version(const std::string& name, const std::string& version) {
  const auto response =
    client_.send({"DELETE", name, {{"versionId", version}}}, {s3_client::any_refusal});
  return response.status == 404 || check(name, response);
}

bool s3_versions::check(const std::string& name, const s3_response& response) {
  if (response.error.empty())
    return true;
  // Cloudflare R2 names a version for each object, but keeps no old ones.
  if (response.error == "NotImplemented") {
    paused_until_ = std::chrono::steady_clock::time_point::max();
    return false;
  }
  paused_until_ = std::chrono::steady_clock::now() + std::chrono::minutes{10};
  // Once per process, because a bucket may refuse by design.
  static std::atomic_flag has_warned;
  if (!has_warned.test_and_set())
    log::warn("cannot delete old versions in the versioned S3 bucket, so removed files keep their "
              "space; allow s3:DeleteObjectVersion and s3:ListBucketVersions, or add a lifecycle "
              "rule for noncurrent versions",
              {{"file", name}, {"error", client_.problem_of(response)}});
  return false;
}

} // namespace troupe::ctl
