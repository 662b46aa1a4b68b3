//! Compiles functions to machine code, and calls them.
#![expect(unsafe_code, reason = "machine code is called by its address")]

use std::{
    fmt,
    mem::{self, ManuallyDrop},
};

use cranelift_codegen::{
    ir::{AbiParam, types::I64},
    settings::{self, Configurable as _},
};
use cranelift_frontend::{FunctionBuilder, FunctionBuilderContext};
use cranelift_jit::{JITBuilder, JITModule};
use cranelift_module::{Module as _, default_libcall_names};

use super::{exit::Exit, flow::Region, function};
use crate::{interpreter::State, memory::RawMemory, program::Code};

/// Cranelift settings for fast, self-contained code.
const SETTINGS: [(&str, &str); 7] = [
    ("opt_level", "speed"),
    (
        "enable_verifier",
        if cfg!(debug_assertions) {
            "true"
        } else {
            "false"
        },
    ),
    ("is_pic", "false"),
    ("use_colocated_libcalls", "false"),
    ("unwind_info", "false"),
    ("enable_probestack", "true"),
    ("probestack_strategy", "inline"),
];

/// The signature of a function emitted by [`function::write`].
type Function = unsafe extern "C" fn(
    state: *mut State,
    bytes: *mut u8,
    pages: *mut u8,
    written: *mut u32,
    entry: u64,
) -> u64;

/// An entry point of a compiled function.
#[derive(Debug, Clone, Copy)]
pub(super) struct Entry {
    function: Function,
    number: u64,
}

/// The compiled functions, one per region of a program.
pub(super) struct Functions {
    functions: Vec<Function>,
    /// Owns the functions' executable memory.
    module: ManuallyDrop<JITModule>,
}

impl Functions {
    pub(super) fn compile(code: &Code, regions: &[Region]) -> Result<Self, String> {
        let mut flags = settings::builder();
        for (name, value) in SETTINGS {
            flags.set(name, value).map_err(|error| error.to_string())?;
        }
        let isa = cranelift_native::builder()?.finish(settings::Flags::new(flags));
        let isa = isa.map_err(|error| error.to_string())?;
        let module = JITModule::new(JITBuilder::with_isa(isa, default_libcall_names()));
        let mut functions = Self {
            functions: Vec::new(),
            module: ManuallyDrop::new(module),
        };
        functions.add(code, regions)?;
        Ok(functions)
    }

    fn add(&mut self, code: &Code, regions: &[Region]) -> Result<(), String> {
        let module = &mut self.module;
        let mut signature = module.make_signature();
        signature.params = vec![AbiParam::new(I64); 5];
        signature.returns = vec![AbiParam::new(I64)];
        let mut context = module.make_context();
        let mut builder_context = FunctionBuilderContext::new();
        let mut ids = Vec::new();
        for region in regions {
            context.func.signature = signature.clone();
            let builder = FunctionBuilder::new(&mut context.func, &mut builder_context);
            function::write(builder, module.target_config(), code, region);
            let id = module.declare_anonymous_function(&signature);
            let id = id.map_err(|error| error.to_string())?;
            let defined = module.define_function(id, &mut context);
            defined.map_err(|error| error.to_string())?;
            module.clear_context(&mut context);
            ids.push(id);
        }
        let finished = module.finalize_definitions();
        finished.map_err(|error| error.to_string())?;
        for id in ids {
            let function = module.get_finalized_function(id);
            // SAFETY: the function was compiled with this signature and the host's calling
            // convention.
            let function = unsafe { mem::transmute::<*const u8, Function>(function) };
            self.functions.push(function);
        }
        Ok(())
    }

    pub(super) fn entry(&self, function: usize, number: u64) -> Entry {
        Entry {
            function: self.functions[function],
            number,
        }
    }

    /// Runs a compiled function from one of its entries.
    #[inline]
    pub(super) fn call(&self, entry: &Entry, state: &mut State, memory: RawMemory) -> Exit {
        let RawMemory {
            bytes,
            pages,
            written,
        } = memory;
        // SAFETY: the function lives as long as `self`. It accesses only the state, and the memory
        // that the checks in `access` allow.
        let exit = unsafe { (entry.function)(state, bytes, pages, written, entry.number) };
        Exit::from_number(exit)
    }
}

impl Drop for Functions {
    fn drop(&mut self) {
        // SAFETY: the module is not used after this, and only methods of `self` call the functions.
        unsafe { ManuallyDrop::take(&mut self.module).free_memory() };
    }
}

impl fmt::Debug for Functions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} functions", self.functions.len())
    }
}
