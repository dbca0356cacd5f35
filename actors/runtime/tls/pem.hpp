// Reads PEM blocks from OpenSSL's BIOs. A failure stays in the thread's OpenSSL error queue.

#pragma once

#include "actors/runtime/tls/openssl_ptr.hpp"

#include <memory>
#include <openssl/pem.h>
#include <string_view>
#include <vector>

namespace troupe::tls {

/// Returns a BIO that reads `bytes`, which must outlive it.
inline openssl_ptr<BIO> memory_reader(std::string_view bytes) {
  return owned(BIO_new_mem_buf(bytes.data(), static_cast<int>(bytes.size())));
}

/// Returns a view of the bytes that were written to a memory BIO.
inline std::string_view contents_of(BIO& memory) {
  char* bytes = nullptr;
  const auto size = BIO_get_mem_data(&memory, &bytes);
  return {bytes, static_cast<std::size_t>(size)};
}

/// A function such as `PEM_read_bio_X509`.
template <class T>
using pem_reader = T* (*)(BIO*, T**, pem_password_cb*, void*);

/// Returns the next block of one type, or null. Skips blocks of other types. Never prompts for a
/// passphrase, but sets `*encrypted` if the block needs one.
template <class T>
openssl_ptr<T> read_pem(const openssl_ptr<BIO>& from, pem_reader<T> read,
                        bool* encrypted = nullptr) {
  const auto refuse_passphrase = [](char*, int, int, void* asked) {
    if (asked != nullptr)
      *static_cast<bool*>(asked) = true;
    return -1;
  };
  return owned(read(from.get(), nullptr, refuse_passphrase, encrypted));
}

/// Returns all blocks of one type, up to the end or the first damaged block.
template <class T>
std::vector<std::shared_ptr<T>> read_all_pem(const openssl_ptr<BIO>& from, pem_reader<T> read) {
  std::vector<std::shared_ptr<T>> result;
  while (auto next = read_pem(from, read))
    result.push_back(std::move(next));
  return result;
}

} // namespace troupe::tls
