from django.urls import path

from . import views

urlpatterns = [path("orders", views.create), path("orders/<int:id>", views.show), path("report", views.report)]
