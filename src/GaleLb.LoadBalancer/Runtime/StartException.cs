namespace GaleLb.LoadBalancer.Runtime;

/// <summary>gale-lb cannot start. The message is one sentence for the operator; the exit code is 1.</summary>
internal sealed class StartException(string message, Exception? inner = null) : Exception(message, inner);
