package parley.device

/** Android's resource compiler is not available, so each string is one of the system's. */
object R {
  object string {
    const val parley_sending = android.R.string.ok
  }
}
