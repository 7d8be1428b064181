//! The calls of OpenSSL for which the openssl crate has no safe form.

#![allow(unsafe_code)]

use foreign_types::ForeignTypeRef;
use openssl::error::ErrorStack;
use openssl::nid::Nid;
use openssl::pkcs12::Pkcs12Ref;
use openssl::provider::Provider;
use openssl::x509::X509StoreContextRef;
use openssl::x509::store::X509StoreBuilderRef;
use openssl::x509::verify::X509VerifyParamRef;
use openssl_sys as sys;
use std::ffi::{CStr, c_char, c_int, c_void};
use std::sync::Once;
use std::{mem, ptr, slice};

const INIT_NO_LOAD_CONFIG: u64 = 0x80;

type Callback = unsafe extern "C" fn(c_int, *mut sys::X509_STORE_CTX) -> c_int;

unsafe extern "C" {
    fn OPENSSL_init_crypto(options: u64, settings: *const c_void) -> c_int;
    fn OBJ_nid2obj(nid: c_int) -> *mut sys::ASN1_OBJECT;
    fn X509_VERIFY_PARAM_add0_policy(to: *mut sys::X509_VERIFY_PARAM, policy: *mut sys::ASN1_OBJECT)
    -> c_int;
    fn X509_STORE_set_verify_cb(store: *mut sys::X509_STORE, callback: Callback);
    fn PKCS12_unpack_authsafes(store: *const sys::PKCS12) -> *mut sys::OPENSSL_STACK;
    fn PKCS12_unpack_p7data(safe: *mut c_void) -> *mut sys::OPENSSL_STACK;
    fn PKCS12_unpack_p7encdata(
        safe: *mut c_void,
        key: *const c_char,
        bytes: c_int,
    ) -> *mut sys::OPENSSL_STACK;
    fn i2d_PKCS12_SAFEBAG(bag: *const c_void, out: *mut *mut u8) -> c_int;
    fn PKCS12_SAFEBAG_free(bag: *mut c_void);
}

/// Must precede every other use of OpenSSL. It ignores `openssl.cnf`, which could change the results, and
/// loads RC2, with which older versions of keytool and openssl encrypt PKCS12 stores.
pub(crate) fn init() {
    static INIT: Once = Once::new();
    INIT.call_once(|| {
        // SAFETY: the settings may be null.
        unsafe { OPENSSL_init_crypto(INIT_NO_LOAD_CONFIG | sys::OPENSSL_INIT_NO_ATEXIT, ptr::null()) };
        // A system's OpenSSL may lack this provider. Such a store is then reported as not supported.
        mem::forget(Provider::try_load(None, "legacy", true));
    });
}

/// Accepts every certificate policy, as Java does. By default, OpenSSL accepts none if a CA requires one.
pub(crate) fn accept_any_policy(parameters: &mut X509VerifyParamRef) -> Result<(), ErrorStack> {
    // SAFETY: the object is static, so freeing it with the parameters has no effect.
    match unsafe { X509_VERIFY_PARAM_add0_policy(parameters.as_ptr(), OBJ_nid2obj(Nid::ANY_POLICY.as_raw())) }
    {
        0 => Err(ErrorStack::get()),
        _ => Ok(()),
    }
}

/// Ignores the validity, the path length and the critical extensions of a trusted CA, as Java does.
pub(crate) fn exempt_trusted_cas(store: &mut X509StoreBuilderRef) {
    const EXEMPT: [c_int; 4] = [
        sys::X509_V_ERR_CERT_HAS_EXPIRED,
        sys::X509_V_ERR_CERT_NOT_YET_VALID,
        sys::X509_V_ERR_PATH_LENGTH_EXCEEDED,
        sys::X509_V_ERR_UNHANDLED_CRITICAL_EXTENSION,
    ];
    unsafe extern "C" fn callback(is_valid: c_int, context: *mut sys::X509_STORE_CTX) -> c_int {
        // SAFETY: OpenSSL passes the context of the running verification.
        let context = unsafe { X509StoreContextRef::from_ptr(context) };
        // OpenSSL reports these errors only after the path has reached a trusted certificate.
        let depth = context.error_depth() as usize;
        let is_trusted_ca = depth > 0 && context.chain().is_some_and(|path| path.len() == depth + 1);
        c_int::from(is_valid != 0 || (is_trusted_ca && EXEMPT.contains(&context.error().as_raw())))
    }
    // SAFETY: the store is borrowed exclusively, and the callback keeps no pointer.
    unsafe { X509_STORE_set_verify_cb(store.as_ptr(), callback) };
}

/// Each `SafeBag` of a store that `password` opens, in DER. `Pkcs12::parse2` returns only the first key, and
/// does not say which certificates are trusted.
pub(crate) fn pkcs12_bags(store: &Pkcs12Ref, password: &CStr) -> Vec<Vec<u8>> {
    let mut bags = Vec::new();
    // SAFETY: each `unpack` returns null, or a stack that the caller owns with its items. Each item is freed
    // once, after its last use. `i2d` allocates as many bytes as it returns.
    unsafe {
        for safe in items(PKCS12_unpack_authsafes(store.as_ptr())) {
            // Each of the two returns null for a safe of the other type.
            let stacks = [PKCS12_unpack_p7data(safe), PKCS12_unpack_p7encdata(safe, password.as_ptr(), -1)];
            for bag in stacks.into_iter().flat_map(|stack| items(stack)) {
                let mut der = ptr::null_mut();
                if let bytes @ 1.. = i2d_PKCS12_SAFEBAG(bag, &mut der) {
                    bags.push(slice::from_raw_parts(der, bytes as usize).to_vec());
                    sys::OPENSSL_free(der.cast());
                }
                PKCS12_SAFEBAG_free(bag);
            }
            sys::PKCS7_free(safe.cast());
        }
    }
    drop(ErrorStack::get());
    bags
}

/// Frees a stack and returns its items.
///
/// # Safety
///
/// `stack` is null, or the caller owns it.
unsafe fn items(stack: *mut sys::OPENSSL_STACK) -> Vec<*mut c_void> {
    // SAFETY: a null stack has the length -1, and freeing it has no effect.
    unsafe {
        let items = (0..sys::OPENSSL_sk_num(stack)).map(|at| sys::OPENSSL_sk_value(stack, at)).collect();
        sys::OPENSSL_sk_free(stack);
        items
    }
}

#[cfg(test)]
#[path = "libcrypto_test.rs"]
mod tests;
