namespace GaleLb.LoadBalancer.Facts;

/// <summary>Holds how well this replica and the others serve clients. Only FitnessMonitor publishes it.</summary>
internal sealed class LatestFitness
{
    private volatile FitnessView _view = FitnessView.Empty;

    public FitnessView View => _view;

    public void Publish(FitnessView view) => _view = view;
}
