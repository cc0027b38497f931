fn main() -> std::process::ExitCode {
    lurus::run(shop_0_6::clusters)
}
