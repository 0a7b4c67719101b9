using GaleLb.Decisions.Serving;

namespace GaleLb.LoadBalancer.Facts;

/// <summary>Holds how well the replicas serve clients, and what follows for this one. Only ServingMonitor publishes it.</summary>
internal sealed class LatestFitness
{
    private volatile FitnessView _view = FitnessView.Empty;
    private volatile ServingDecision _decision = ServingDecision.Starting;

    public FitnessView View => _view;

    public ServingDecision Decision => _decision;

    public void Publish(FitnessView view) => _view = view;

    public void Publish(ServingDecision decision) => _decision = decision;
}
