#include "actors/runtime/counters/measured_storage.hpp"

#include <utility>

namespace troupe::metrics {

namespace {

class measured_file : public storage::file {
public:
  measured_file(std::unique_ptr<storage::file> inner, meter with)
      : inner_(std::move(inner)), meter_(std::move(with)) {}

  std::size_t read(std::uint64_t offset, std::span<std::byte> bytes) const override {
    return inner_->read(offset, bytes);
  }

  void write_durable(std::uint64_t offset, std::span<const std::byte> bytes) override {
    auto start = meter_.now();
    inner_->write_durable(offset, bytes);
    meter_->storage.sync_duration.observe(meter_.since(start));
    meter_->storage.bytes_written.add(bytes.size());
  }

  std::uint64_t size() const override {
    return inner_->size();
  }

  bool is_removed() const override {
    return inner_->is_removed();
  }

private:
  std::unique_ptr<storage::file> inner_;
  meter meter_;
};

class measured_file_system : public storage::guarded_file_system {
public:
  measured_file_system(std::shared_ptr<storage::file_system> inner,
                       std::shared_ptr<const storage::pinned_paths> pins, meter with)
      : guarded_file_system(std::move(inner), std::move(pins)), meter_(std::move(with)) {}

  std::unique_ptr<storage::file> open(const std::string& path, storage::open_mode mode) override {
    return std::make_unique<measured_file>(guarded_file_system::open(path, mode), meter_);
  }

private:
  meter meter_;
};

} // namespace

std::shared_ptr<storage::file_system> measure(std::shared_ptr<storage::file_system> files,
                                              std::shared_ptr<const storage::pinned_paths> pins,
                                              meter with) {
  return std::make_shared<measured_file_system>(std::move(files), std::move(pins), std::move(with));
}

} // namespace troupe::metrics
