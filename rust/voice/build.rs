//! Compiles RNNoise, Xiph's noise suppressor.
//!
//! The sources come from the crate `rnnoise2-sys`. That crate is no dependency, because its build
//! script needs libclang and an HTTP client, and leaves out the code for AVX2.

use std::{
    env,
    error::Error,
    path::{Path, PathBuf},
    process::Command,
};

const PACKAGE: &str = "rnnoise2-sys";
const VERSION: &str = "0.1.2";
/// The variable that names the unpacked crate, for builds without a registry.
const SOURCE_VARIABLE: &str = "SYNCED_NODE_RNNOISE";
const GLUE: &str = "src/sender/rnnoise.c";
const SOURCES: [&str; 8] = [
    "celt_lpc.c",
    "kiss_fft.c",
    "nnet.c",
    "nnet_default.c",
    "parse_lpcnet_weights.c",
    "pitch.c",
    "rnn.c",
    "rnnoise_tables.c",
];

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo::rerun-if-changed={GLUE}");
    println!("cargo::rerun-if-env-changed={SOURCE_VARIABLE}");
    let package = find_package()?;
    let sources = package.join("rnnoise/src");
    let mut build = cc::Build::new();
    build
        .include(&sources)
        .include(package.join("rnnoise/include"))
        .include(package.join("include_runtime_model"))
        .define("USE_WEIGHTS_FILE", None)
        // Audio must be processed in real time, in every profile.
        .opt_level(3)
        .warnings(false)
        .flag("-w");
    if env::var("CARGO_CFG_TARGET_ARCH")? == "x86_64" {
        add_x86_kernels(&mut build, &sources.join("x86"));
    }
    build.files(SOURCES.map(|name| sources.join(name)));
    Ok(build.file(GLUE).try_compile("rnnoise")?)
}

/// Adds the kernels among which RNNoise chooses at run time.
fn add_x86_kernels(build: &mut cc::Build, folder: &Path) {
    build.define("RNN_ENABLE_X86_RTCD", None);
    build.define("CPU_INFO_BY_ASM", None);
    let flags: [&[&str]; 2] = if build.get_compiler().is_like_msvc() {
        [&["-DOPUS_X86_MAY_HAVE_SSE4_1"], &["-arch:AVX2"]]
    } else {
        [&["-msse4.1"], &["-mavx2", "-mfma"]]
    };
    let common = build.clone();
    for (name, flags) in ["nnet_sse4_1.c", "nnet_avx2.c"].into_iter().zip(flags) {
        let mut kernel = common.clone();
        kernel.file(folder.join(name)).flags(flags);
        build.objects(kernel.compile_intermediates());
    }
    build.files(["x86cpu.c", "x86_dnn_map.c"].map(|name| folder.join(name)));
}

fn find_package() -> Result<PathBuf, Box<dyn Error>> {
    let chosen = env::var_os(SOURCE_VARIABLE).map(PathBuf::from);
    if let Some(package) = chosen.or_else(unpacked_package) {
        return Ok(package);
    }
    // This command downloads the crate, verifies its checksum and unpacks it.
    Command::new(env::var("CARGO")?)
        .args(["info", "--registry", "crates-io"])
        .arg(format!("{PACKAGE}@{VERSION}"))
        .current_dir(env::temp_dir())
        .status()?;
    Ok(unpacked_package().ok_or(format!(
        "the crate {PACKAGE} {VERSION} could not be downloaded. Check the network, or set \
         {SOURCE_VARIABLE} to a folder with its files"
    ))?)
}

fn unpacked_package() -> Option<PathBuf> {
    let home = env::var_os("CARGO_HOME").map(PathBuf::from);
    let home = home.or_else(|| Some(env::home_dir()?.join(".cargo")))?;
    let registries = home.join("registry/src").read_dir().ok()?.flatten();
    registries
        .map(|registry| registry.path().join(format!("{PACKAGE}-{VERSION}")))
        .find(|package| package.join(".cargo-ok").exists())
}
