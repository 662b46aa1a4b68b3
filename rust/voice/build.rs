//! Compiles RNNoise, Xiph's noise suppressor, from the sources in `rnnoise`.

use std::{env, error::Error, path::Path};

const FOLDER: &str = "rnnoise";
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
    println!("cargo::rerun-if-changed={FOLDER}");
    let sources = Path::new(FOLDER);
    let mut build = cc::Build::new();
    build
        .include(sources)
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
