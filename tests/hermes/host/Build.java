package android.os;

/** Hermes reads the API level. The real class gets it from native code. */
public class Build {
  public static class VERSION {
    public static final int SDK_INT = 35;
  }
}
