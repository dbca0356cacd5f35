#include "actors/client/dial/tls_credentials.hpp"

#include "actors/runtime/tls/certificate_files.hpp"
#include "actors/runtime/tls/pem.hpp"
#include "actors/runtime/tls/tls_error.hpp"

#include <array>
#include <cctype>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <unistd.h>

namespace troupe::dial {

namespace {

/// Reports errno in etcdctl's wording.
[[noreturn]] void fail_file(const std::string& action, const std::string& path) {
  std::string reason = std::strerror(errno);
  reason[0] = static_cast<char>(std::tolower(static_cast<unsigned char>(reason[0])));
  throw bad_tls_file(action + " " + path + ": " + reason);
}

std::string read_pem_file(const std::string& path) {
  constexpr std::size_t max_bytes = 16 << 20;
  const std::unique_ptr<FILE, int (*)(FILE*)> file{std::fopen(path.c_str(), "re"), std::fclose};
  if (file == nullptr)
    fail_file("open", path);
  std::string result;
  std::array<char, 4096> buffer{};
  while (const auto count = std::fread(buffer.data(), 1, buffer.size(), file.get())) {
    result.append(buffer.data(), count);
    if (result.size() > max_bytes)
      throw bad_tls_file("read " + path + ": larger than 16 MiB");
  }
  if (std::ferror(file.get()) != 0)
    fail_file("read", path);
  return result;
}

/// Returns at least one certificate. `source` names the file for the error.
tls::certificate_list certificates_in(const std::string& pem, const std::string& source) {
  auto result = tls::read_all_pem(tls::memory_reader(pem), PEM_read_bio_X509);
  ERR_clear_error();
  if (result.empty())
    throw bad_tls_file(source + ": no PEM certificate found");
  return result;
}

} // namespace

tls_credentials::tls_credentials(tls_flags flags)
    : flags_{std::move(flags)}, context_{SSL_CTX_new(TLS_client_method())} {
  if (context_ == nullptr)
    throw std::bad_alloc{};
  SSL_CTX_set_min_proto_version(context_.get(), TLS1_2_VERSION);
  SSL_CTX_set_verify(context_.get(), flags_.skip_verify ? SSL_VERIFY_NONE : SSL_VERIFY_PEER,
                     nullptr);
  // As in Go and gRPC, an intermediate CA in the bundle is a trust anchor too.
  X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context_.get()), X509_V_FLAG_PARTIAL_CHAIN);
  load_identity();
  load_ca();
}

void tls_credentials::load_ca() {
  auto path = flags_.ca;
  auto source = flags_.prefix + "cacert ";
  if (const char* variable = std::getenv("SSL_CERT_FILE");
      path.empty() && variable != nullptr && access(variable, R_OK) == 0) {
    path = variable;
    source = "SSL_CERT_FILE=";
  }
  if (path.empty())
    return;
  ca_ = read_pem_file(path);
  for (const auto& each : certificates_in(ca_, source + path))
    X509_STORE_add_cert(SSL_CTX_get_cert_store(context_.get()), each.get());
}

void tls_credentials::load_identity() {
  if (flags_.certificate.empty() != flags_.key.empty())
    throw bad_tls_file("KeyFile and CertFile must both be present[key: " + flags_.key
                       + ", cert: " + flags_.certificate + "]");
  if (flags_.certificate.empty())
    return;
  certificate_ = read_pem_file(flags_.certificate);
  key_ = read_pem_file(flags_.key);
  const auto certificate_flag = flags_.prefix + "cert " + flags_.certificate;
  const auto key_flag = flags_.prefix + "key " + flags_.key;
  const tls::key_pair own{certificates_in(certificate_, certificate_flag),
                          tls::read_pem(tls::memory_reader(key_), PEM_read_bio_PrivateKey)};
  if (own.key == nullptr)
    throw bad_tls_file(key_flag + ": no unencrypted PEM private key found");
  if (X509_check_private_key(own.chain[0].get(), own.key.get()) != 1)
    throw bad_tls_file(key_flag + " does not match " + certificate_flag);
  if (!tls::use_key_pair(*context_, own)) {
    const auto reason = tls::take_errors();
    throw bad_tls_file(certificate_flag + ": " + (reason.empty() ? "cannot be used" : reason));
  }
}

SSL_CTX* tls_credentials::context() const {
  if (ca_.empty() && !flags_.skip_verify)
    std::call_once(system_cas_loaded_, SSL_CTX_set_default_verify_paths, context_.get());
  return context_.get();
}

} // namespace troupe::dial
