package androidx.test.internal.runner.intent

class IntentMonitorImpl : androidx.test.runner.intent.IntentMonitor
