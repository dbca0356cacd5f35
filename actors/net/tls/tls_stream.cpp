#include "actors/net/tls/tls_stream.hpp"

#include <algorithm>
#include <openssl/bio.h>

namespace troupe::tls {

// Unlike OpenSSL's memory BIOs, this one has no buffer of its own: it saves a copy each way, and an
// idle connection holds no memory for it.
BIO* stream::new_bio(transport& buffers) {
  static BIO_METHOD* const method = [] {
    auto* result = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "troupe stream");
    if (result == nullptr)
      throw_error("failed to create a TLS session");
    BIO_meth_set_read_ex(result, [](BIO* bio, char* to, std::size_t size, std::size_t* moved) {
      auto& input = static_cast<transport*>(BIO_get_data(bio))->input;
      BIO_clear_retry_flags(bio);
      *moved = input.copy(to, size);
      input.remove_prefix(*moved);
      if (*moved > 0)
        return 1;
      BIO_set_retry_read(bio);
      return 0;
    });
    BIO_meth_set_write_ex(result,
                          [](BIO* bio, const char* from, std::size_t size, std::size_t* moved) {
                            auto& output = *static_cast<transport*>(BIO_get_data(bio))->output;
                            output.insert(output.end(), from, from + size);
                            *moved = size;
                            return 1;
                          });
    BIO_meth_set_ctrl(
      result, [](BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1L : 0L; });
    return result;
  }();
  auto* bio = BIO_new(method);
  if (bio == nullptr)
    throw_error("failed to create a TLS session");
  BIO_set_data(bio, &buffers);
  BIO_set_init(bio, 1);
  return bio;
}

stream::stream(tls_context& context) : session_(context.accept(new_bio(transport_))) {}

stream::stream(const client_context& context, const std::string& host, std::string_view alpn)
    : session_(context.connect(new_bio(transport_), host, alpn)) {}

outcome stream::handshake(std::string_view& input, std::vector<char>& output) {
  transport_ = {input, &output};
  const auto result = session_.handshake();
  input = transport_.input;
  may_write_ = result == outcome::done;
  return result;
}

stream::decrypted stream::decrypt(std::string_view input, std::vector<char>& buffer,
                                  std::vector<char>& output) {
  transport_ = {input, &output};
  // With room for a record that began earlier, no read leaves plaintext behind in OpenSSL.
  buffer.resize(std::max(buffer.size(), input.size() + SSL3_RT_MAX_PLAIN_LENGTH));
  std::size_t size = 0;
  auto state = outcome::done;
  while (state == outcome::done && !transport_.input.empty()) {
    std::size_t moved = 0;
    state = session_.read(buffer.data() + size, buffer.size() - size, moved);
    size += state == outcome::done ? moved : 0;
  }
  if (state == outcome::failed)
    may_write_ = false;
  return {{buffer.data(), size}, state == outcome::wants_read ? outcome::done : state};
}

bool stream::encrypt(std::string_view plaintext, std::vector<char>& output) {
  transport_ = {{}, &output};
  while (may_write_ && !plaintext.empty()) {
    std::size_t moved = 0;
    may_write_ = session_.write(plaintext.data(), plaintext.size(), moved) == outcome::done;
    plaintext.remove_prefix(may_write_ ? moved : 0);
  }
  return may_write_;
}

void stream::close(std::vector<char>& output) {
  if (!may_write_)
    return;
  may_write_ = false;
  transport_ = {{}, &output};
  session_.shutdown();
}

} // namespace troupe::tls
