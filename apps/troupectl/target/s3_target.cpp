#include "apps/troupectl/target/s3_target.hpp"

#include "apps/troupectl/target/s3_client.hpp"
#include "apps/troupectl/target/s3_signature.hpp"
#include "apps/troupectl/target/s3_versions.hpp"

#include <algorithm>
#include <boost/property_tree/xml_parser.hpp>
#include <fmt/format.h>
#include <random>
#include <sstream>
#include <utility>

namespace troupe::ctl {

namespace {

using boost::property_tree::ptree;

/// S3 takes 10,000 parts, so a file can have 156 GiB.
constexpr std::size_t part_bytes = 16 << 20;
constexpr std::pair<const char*, const char*> only_if_absent{"if-none-match", "*"};
constexpr std::string_view name_taken = "PreconditionFailed";
constexpr const char* writer_id_header = "x-amz-meta-writer";

/// Adds the headers of server-side encryption, for a request that creates an object.
s3_fields with_encryption(const s3_client& client, s3_fields headers) {
  const auto& settings = client.settings();
  if (!settings.encryption.empty())
    headers["x-amz-server-side-encryption"] = settings.encryption;
  if (!settings.kms_key.empty())
    headers["x-amz-server-side-encryption-aws-kms-key-id"] = settings.kms_key;
  return headers;
}

/// Returns the headers of a PUT that fails if the object exists.
s3_fields exclusive_put_headers(const s3_client& client, const std::string& writer_id) {
  // Google Cloud Storage ignores If-None-Match in a write.
  if (client.is_google())
    return {{google_generation_header, "0"}, {"x-goog-meta-writer", writer_id}};
  return with_encryption(client, {only_if_absent, {writer_id_header, writer_id}});
}

/// Sends `request` and returns what `extract` takes from the XML of the response.
template <class Function>
auto query_xml(s3_client& client, const s3_request& request, Function extract) {
  std::istringstream text{client.send(request).body};
  try {
    ptree document;
    boost::property_tree::read_xml(text, document);
    return extract(document);
  } catch (const boost::property_tree::ptree_error&) {
    client.fail(request, "not an S3 response; check AWS_ENDPOINT_URL");
  }
}

/// Sends a small file in one request, and a large one as a multipart upload.
class s3_writer final : public target_writer {
public:
  s3_writer(s3_client& client, std::string name) : client_(client), name_(std::move(name)) {
    std::random_device random;
    id_ = fmt::format("{:08x}{:08x}", random(), random());
    upload_name_ = client_.is_google() ? ".troupe-upload-" + id_ : name_;
  }

  ~s3_writer() override {
    try {
      if (!upload_id_.empty())
        client_.send({.method = "DELETE",
                      .name = upload_name_,
                      .query = {{"uploadId", upload_id_}},
                      .retries = false});
      if (part_count_ > 0 && upload_name_ != name_)
        client_.send({.method = "DELETE", .name = upload_name_, .retries = false});
    } catch (const target_error&) { // NOLINT(bugprone-empty-catch): left to the lifecycle rule
    }
  }

  void write(std::string_view bytes) override {
    while (!bytes.empty()) {
      if (buffer_.size() == part_bytes)
        send_part();
      const auto piece = bytes.substr(0, part_bytes - buffer_.size());
      buffer_ += piece;
      bytes.remove_prefix(piece.size());
    }
  }

  bool commit() override {
    if (upload_id_.empty() ? put_if_absent({}, buffer_) : complete_upload())
      return true;
    // The object may be this writer's own, from an attempt whose response was lost.
    const auto found = client_.send({"GET", name_, {}, {{"range", "bytes=0-0"}}}, {"InvalidRange"});
    return found.header(writer_id_header) == id_;
  }

private:
  bool put_if_absent(const s3_fields& query, std::string_view body) {
    return client_
      .send({"PUT", name_, query, exclusive_put_headers(client_, id_), body}, {name_taken})
      .error.empty();
  }

  void send_part() {
    if (upload_id_.empty())
      upload_id_ =
        query_xml(client_,
                  {"POST",
                   upload_name_,
                   {{"uploads", ""}},
                   with_encryption(client_, {{writer_id_header, id_}})},
                  [](const ptree& document) {
                    return document.get<std::string>("InitiateMultipartUploadResult.UploadId");
                  });
    const auto number = std::to_string(++part_count_);
    const auto stored = client_.send(
      {"PUT", upload_name_, {{"partNumber", number}, {"uploadId", upload_id_}}, {}, buffer_});
    parts_ += fmt::format("<Part><PartNumber>{}</PartNumber><ETag>{}</ETag></Part>", number,
                          stored.header("etag"));
    buffer_.clear();
  }

  bool complete_upload() {
    send_part();
    const auto body = "<CompleteMultipartUpload>" + parts_ + "</CompleteMultipartUpload>";
    const bool is_staged = upload_name_ != name_;
    const auto response = client_.send({"POST",
                                        upload_name_,
                                        {{"uploadId", upload_id_}},
                                        is_staged ? s3_fields{} : s3_fields{only_if_absent},
                                        body},
                                       {name_taken, "NoSuchUpload"});
    if (is_staged) {
      upload_id_.clear();
      return put_if_absent(
        {{"compose", ""}},
        fmt::format("<ComposeRequest><Component><Name>{}{}</Name></Component></ComposeRequest>",
                    client_.settings().prefix, upload_name_));
    }
    if (response.body.find("</CompleteMultipartUploadResult>") == std::string::npos)
      return false;
    upload_id_.clear();
    return true;
  }

  s3_client& client_;
  std::string name_;
  std::string id_;
  /// Where the parts go. Google Cloud Storage has no precondition for a multipart upload, so there
  /// it is a temporary object, from which `name_` is composed.
  std::string upload_name_;
  std::string buffer_;
  /// Empty unless a multipart upload is open.
  std::string upload_id_;
  std::string parts_;
  int part_count_ = 0;
};

/// Appends one page of a listing. Returns the token of the next page, if there is one.
std::optional<std::string> append_page(const ptree& page, const std::string& prefix,
                                       std::vector<target_entry>& entries) {
  for (const auto& [tag, item] : page) {
    if (tag != "Contents" && tag != "CommonPrefixes")
      continue;
    const auto key = item.get<std::string>(tag == "Contents" ? "Key" : "Prefix");
    if (key.size() > prefix.size() && key[prefix.size()] != '.')
      entries.push_back({key.substr(prefix.size()), item.get<std::uint64_t>("Size", 0)});
  }
  if (!page.get<bool>("IsTruncated"))
    return std::nullopt;
  return page.get<std::string>("NextContinuationToken");
}

class s3_target final : public backup_target {
public:
  s3_target(s3_settings settings, std::function<bool()> canceled)
      : client_(std::move(settings), std::move(canceled)) {}

  std::unique_ptr<target_writer> create(const std::string& name) override {
    check_conditional_writes();
    return std::make_unique<s3_writer>(client_, name);
  }

  void overwrite(const std::string& name, std::string_view bytes) override {
    // First, because some servers refuse a PUT at their limit of versions.
    versions_.remove_noncurrent(name);
    client_.send({"PUT", name, {}, with_encryption(client_, {}), bytes});
  }

  std::optional<std::string> read(const std::string& name, std::uint64_t offset,
                                  std::size_t max_bytes) override {
    const s3_request request{
      .method = "GET",
      .name = name,
      .headers = {{"range", fmt::format("bytes={}-{}", offset, offset + max_bytes - 1)}},
      .expected_bytes = max_bytes};
    auto response = client_.send(request, {"NoSuchKey", "InvalidRange"});
    if (response.error == "NoSuchKey")
      return std::nullopt;
    if (response.error == "InvalidRange")
      return "";
    if (response.body.size() > max_bytes || (offset > 0 && response.status != 206))
      client_.fail(request, "the server ignores the Range header");
    return std::move(response.body);
  }

  std::vector<target_entry> list(const std::string& folder) override {
    const auto prefix = client_.settings().prefix + folder;
    s3_request request{"GET", "", {{"delimiter", "/"}, {"list-type", "2"}, {"prefix", prefix}}};
    std::vector<target_entry> entries;
    const auto take_page = [&](const ptree& document) {
      return append_page(document.get_child("ListBucketResult"), prefix, entries);
    };
    while (const auto token = query_xml(client_, request, take_page))
      if (std::exchange(request.query["continuation-token"], *token) == *token)
        client_.fail(request, "the listing does not advance");
    std::ranges::sort(entries, {}, &target_entry::name);
    return entries;
  }

  void remove(const std::string& name) override {
    if (!versions_.remove_all(name))
      client_.send({"DELETE", name}, {"NoSuchKey"});
  }

private:
  void check_conditional_writes() {
    for (int accepted = 0; !has_conditional_writes_; ++accepted) {
      if (accepted == 2)
        throw backup_refused(client_.settings().bucket_url
                             + " ignores If-None-Match, so two writers could overwrite each "
                               "other; use a server with conditional writes");
      const s3_request probe{
        "PUT", ".troupe-write-check", {}, exclusive_put_headers(client_, "check")};
      has_conditional_writes_ = client_.send(probe, {name_taken}).error == name_taken;
    }
  }

  s3_client client_;
  s3_versions versions_{client_};
  bool has_conditional_writes_ = false;
};

} // namespace

std::unique_ptr<backup_target> open_s3_target(s3_settings settings,
                                              std::function<bool()> canceled) {
  return std::make_unique<s3_target>(std::move(settings), std::move(canceled));
}

} // namespace troupe::ctl
