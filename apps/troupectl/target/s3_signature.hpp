#pragma once

#include "apps/troupectl/target/s3_http.hpp"
#include "apps/troupectl/target/s3_settings.hpp"

#include <ctime>

namespace troupe::ctl {

/// The precondition of Google Cloud Storage, which accepts it only without x-amz- headers. A
/// request that has it is therefore signed with Google's names for the headers and the algorithm.
inline constexpr const char* google_generation_header = "x-goog-if-generation-match";

/// Adds the checksums of the body and the headers of AWS Signature Version 4. Pure.
///
/// libcurl 7.88 cannot do this: it sorts a header after one whose name extends it, such as
/// x-amz-server-side-encryption and its KMS key.
void sign_s3_request(s3_http_request& request, const s3_credentials& credentials,
                     const std::string& region, std::time_t now);

} // namespace troupe::ctl
