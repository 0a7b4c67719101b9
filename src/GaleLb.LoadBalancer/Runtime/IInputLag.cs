namespace GaleLb.LoadBalancer.Runtime;

/// <summary>Says how far this process is behind with its input. A node whose packets wait here is not silent.</summary>
internal interface IInputLag
{
    TimeSpan Lag { get; }
}
