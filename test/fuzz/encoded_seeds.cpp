#include "test/fuzz/encoded_seeds.hpp"

#include <filesystem>
#include <fstream>

/// Replaces the function of ISA-L, whose result `storage::crc32c` inverts.
extern "C" unsigned crc32_iscsi(unsigned char* /*bytes*/, int /*size*/, unsigned /*state*/) {
  return ~0U;
}

// NOLINTNEXTLINE(readability-non-const-parameter,readability-identifier-naming): libFuzzer's
extern "C" int LLVMFuzzerInitialize(int* argc, char*** argv) {
  for (int i = 1; i < *argc; ++i)
    if (const std::filesystem::path directory{(*argv)[i]}; is_directory(directory)) {
      for (int number = 0; const auto& seed : encoded_seeds())
        std::ofstream{directory / ("seed-" + std::to_string(++number))} << seed;
      break;
    }
  return 0;
}
