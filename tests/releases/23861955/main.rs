fn main() -> std::process::ExitCode {
    lurus::run(shop_0_5::clusters)
}
