// Reads PEM blocks. A failure stays in the thread's OpenSSL error queue.

#pragma once

#include "actors/net/tls/openssl_ptr.hpp"

#include <memory>
#include <openssl/pem.h>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::tls {

struct pem_block {
  std::string label;
  std::string bytes;
  /// The number of its BEGIN line.
  int line = 0;

  /// Applies a function such as `d2i_X509`. Returns null on failure.
  template <class T>
  openssl_ptr<T> parse(T* (*decode)(T**, const unsigned char**, long)) const {
    const auto* next = reinterpret_cast<const unsigned char*>(bytes.data());
    return owned(decode(nullptr, &next, static_cast<long>(bytes.size())));
  }
};

struct pem_file {
  std::vector<pem_block> blocks;
  /// A line number for each block that was skipped.
  std::vector<int> damaged_lines;
  /// If the text ends inside a block, the text of that block.
  std::string unfinished;
};

/// Finds the blocks that Go's `pem.Decode` finds: it ignores headers, white space and line lengths,
/// and skips damaged blocks. Like OpenSSL, it also accepts a byte order mark.
pem_file split_pem(std::string_view text);

/// Returns the first private key, or null. As in Go, its label need not match its encoding. Sets
/// `*encrypted` if the key needs a passphrase.
openssl_ptr<EVP_PKEY> find_private_key(std::string_view text, bool* encrypted = nullptr);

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
