#pragma once

#include "storage/fs/crc32c.hpp"

#include <boost/endian/conversion.hpp>
#include <cstdint>
#include <memory>
#include <optional>
#include <rocksdb/file_checksum.h>
#include <span>
#include <string>

namespace troupe::storage {

/// Computes the same file checksum as RocksDB's own generator, which Debian builds without the
/// processor's CRC instructions.
class rocksdb_file_checksum final : public rocksdb::FileChecksumGenerator {
public:
  static constexpr const char* method = "FileChecksumCrc32c";

  class factory final : public rocksdb::FileChecksumGenFactory {
  public:
    std::unique_ptr<FileChecksumGenerator>
    CreateFileChecksumGenerator(const rocksdb::FileChecksumGenContext&) override {
      return std::make_unique<rocksdb_file_checksum>();
    }

    const char* Name() const override {
      return "FileChecksumGenCrc32cFactory";
    }
  };

  /// Decodes a checksum in the manifest. Returns nothing for a file that has none of this method.
  static std::optional<std::uint32_t> decode(const std::string& name, const std::string& value) {
    if (name != method || value.size() != sizeof(std::uint32_t))
      return std::nullopt;
    return boost::endian::load_big_u32(reinterpret_cast<const unsigned char*>(value.data()));
  }

  void Update(const char* data, std::size_t bytes) override {
    crc_ = crc32c(std::as_bytes(std::span{data, bytes}), crc_);
  }

  void Finalize() override {}

  std::string GetChecksum() const override {
    const auto value = boost::endian::native_to_big(crc_);
    return {reinterpret_cast<const char*>(&value), sizeof value};
  }

  const char* Name() const override {
    return method;
  }

private:
  std::uint32_t crc_ = 0;
};

} // namespace troupe::storage
