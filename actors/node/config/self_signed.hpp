#pragma once

#include "actors/runtime/tls/tls_options.hpp"
#include "storage/fs/file_system.hpp"

#include <filesystem>

namespace troupe {

/// Points `options` at `cert.pem` and `key.pem` in `directory`. Unless both files exist, creates a
/// self-signed ECDSA P-521 certificate with its key, as etcd's auto TLS does. A crash leaves a
/// matching pair or no certificate. Existing files are used even if the certificate has expired.
/// @pre `options.self_signed` is set, and `directory` exists.
/// @throws tls::tls_error, storage::storage_error.
void use_self_signed_certificate(storage::file_system& files,
                                 const std::filesystem::path& directory, tls::tls_options& options);

} // namespace troupe
