package javax.annotation

annotation class CheckReturnValue
