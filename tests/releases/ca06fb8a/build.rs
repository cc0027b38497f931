fn main() {
    lurus::build();
}
