#pragma once

#include "storage/engine/engine.hpp"

namespace troupe::test {

/// Does what another engine does; for those that differ from it in one thing.
class forwarding_engine : public storage::engine {
public:
  explicit forwarding_engine(storage::engine& real) : real_(real) {}

  void write(storage::write_batch& batch) override {
    real_.write(batch);
  }

  std::unique_ptr<storage::write_batch> make_batch() const override {
    return real_.make_batch();
  }

  const storage::read_view& latest() const override {
    return real_.latest();
  }

  std::unique_ptr<storage::read_view> snapshot() const override {
    return real_.snapshot();
  }

  void flush() override {
    real_.flush();
  }

  std::optional<std::string> durable(std::string_view meta_key) const override {
    return real_.durable(meta_key);
  }

  void raise_floor(std::int64_t at) override {
    real_.raise_floor(at);
  }

  std::int64_t floor() const override {
    return real_.floor();
  }

  void compact(bool data_too) override {
    real_.compact(data_too);
  }

  std::optional<double> migrate() override {
    return real_.migrate();
  }

  void cancel_compactions() override {
    real_.cancel_compactions();
  }

  void checkpoint(const std::filesystem::path& directory) override {
    real_.checkpoint(directory);
  }

  std::optional<std::string> read_checkpoint(const std::filesystem::path& directory,
                                             std::string_view meta_key) const override {
    return real_.read_checkpoint(directory, meta_key);
  }

  storage::engine_sizes sizes() const override {
    return real_.sizes();
  }

  storage::version_totals stored_versions() const override {
    return real_.stored_versions();
  }

  storage::version_totals live_versions(std::int64_t at) const override {
    return real_.live_versions(at);
  }

private:
  storage::engine& real_;
};

} // namespace troupe::test
